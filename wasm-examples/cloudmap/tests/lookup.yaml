config: {url: "https://servicediscovery.aws.test", namespace: shop}
exchanges:
  - request: POST https://data-servicediscovery.aws.test/
    headers: {x-amz-target: Route53AutoNaming_v20170314.DiscoverInstances, content-type: application/x-amz-json-1.1}
    body: '{"NamespaceName":"shop","ServiceName":"web","HealthStatus":"ALL","MaxResults":1000}'
    answer: |
      {"InstancesRevision": 4, "Instances": [
        {"InstanceId": "d", "HealthStatus": "HEALTHY", "Attributes": {"AWS_INSTANCE_IPV4": "10.0.0.4", "AWS_INSTANCE_PORT": "http"}},
        {"InstanceId": "c", "HealthStatus": "UNKNOWN", "Attributes": {"AWS_INSTANCE_CNAME": "web.example.com"}},
        {"InstanceId": "b", "HealthStatus": "UNHEALTHY", "Attributes": {"AWS_INSTANCE_IPV6": "2001:db8::2", "AWS_INSTANCE_PORT": "80"}},
        {"InstanceId": "a", "HealthStatus": "HEALTHY", "Attributes": {"AWS_INSTANCE_IPV4": "10.0.0.1", "AWS_INSTANCE_IPV6": "2001:db8::1",
          "AWS_INSTANCE_PORT": "8080", "AVAILABILITY_ZONE": "eu-west-1a", "REGION": "eu-west-1", "ECS_CLUSTER_NAME": "prod"}}]}
  - {request: "POST https://data-servicediscovery.aws.test/", answer: '{"Instances": []}'}
  - {request: "POST https://data-servicediscovery.aws.test/", status: 400, answer: '{"__type": "com.amazonaws.servicediscovery#ServiceNotFound"}'}
  - request: POST https://data-servicediscovery.aws.test/
    body: '{"NamespaceName":"shop","ServiceName":"a/\u0022b","HealthStatus":"ALL","MaxResults":1000}'
    status: 400
    answer: '{"__type": "InvalidInput"}'
cases:
  - name: instances
    lookup: web
    record:
      name: web
      instances:
        - {id: a, address: 10.0.0.1, port: 8080, health: passing, zone: eu-west-1a, region: eu-west-1, metadata: {ECS_CLUSTER_NAME: prod},
           endpoints: [{name: ipv6, address: "2001:db8::1", port: 8080}]}
        - {id: b, address: "2001:db8::2", port: 80, health: critical}
        - {id: c, address: web.example.com, health: unknown}
  - {name: no instances, lookup: idle, deliberate: true, record: {name: idle, instances: []}}
  - {name: no such service, lookup: absent, not_found: true}
  - {name: a name that no service can have, lookup: 'a/"b', not_found: true}
