# Reads services in etcd, in the layout of SkyDNS
name: skydns-etcd
version: 1.0.0
kind: adapter
abi: "1.0"
http: ["*"]
settings: [url, prefix, token, poll_ms]
