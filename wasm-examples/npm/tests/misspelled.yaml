config: {uri: 1}
init: "config: uri: unknown; one of url, tags, versions, token_secret expected"
