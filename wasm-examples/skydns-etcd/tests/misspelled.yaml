config: {uri: 1}
init: "config: uri: unknown; one of url, prefix, token, poll_ms expected"
