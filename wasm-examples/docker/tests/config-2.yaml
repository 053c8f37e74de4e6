config: {published: true, network: front}
init: "host: missing; with published, the address at which clients reach the engine's machine expected; network: published ports are on no network"
