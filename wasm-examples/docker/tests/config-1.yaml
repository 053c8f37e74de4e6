config: {url: "unix:///run/docker.sock", host: "engine.test:80", port: 0, metadata: tier}
init: 'url: http://host or https://host expected; host: a name or an IP address without a port expected; port: 1 to 65535 expected; metadata: a list of names of labels expected'
