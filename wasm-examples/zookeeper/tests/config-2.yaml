config: {servers: "http://zk:2181"}
init: 'servers: "http://zk:2181": a list of HOST:PORT or tls://HOST:PORT expected'
