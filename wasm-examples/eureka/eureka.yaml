# Reads Netflix Eureka, as Spring Cloud uses it
name: eureka
version: 1.0.0
kind: adapter
abi: "1.0"
http: ["*"]
kv: true
