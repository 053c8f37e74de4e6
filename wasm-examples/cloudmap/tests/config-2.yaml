config: {url: "http://aws.test"}
init: "namespace: missing"
