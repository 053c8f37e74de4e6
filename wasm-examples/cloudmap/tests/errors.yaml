config: {url: "http://aws.test", namespace: shop}
exchanges:
  - {request: POST http://aws.test/, status: 400, answer: '{"__type": "NamespaceNotFound", "Message": "shop"}'}
  - {request: POST http://aws.test/, status: 400, answer_headers: {x-amzn-errortype: "AccessDeniedException:http://aws.test/"}, answer: '{"message": "not allowed"}'}
  - {request: POST http://aws.test/, status: 400, answer: '{"__type": "ThrottlingException"}'}
  - {request: POST http://aws.test/, status: 400, answer: '{"__type": "InvalidInput"}'}
  - {request: POST http://aws.test/, status: 404, answer: <p>Not found}
  - {request: POST http://aws.test/, answer: '{}'}
  - {request: POST http://aws.test/, answer: '{"Instances": [{"InstanceId": "a", "Attributes": {"AWS_INSTANCE_PORT": "65536"}}]}'}
  - {request: POST http://aws.test/, answer: '{"Namespaces": []}'}
cases:
  - {name: no namespace, lookup: web, error: "UNAVAILABLE: POST http://aws.test/: DiscoverInstances: status 400 NamespaceNotFound shop"}
  - {name: denied, lookup: web, error: "DENIED: POST http://aws.test/: DiscoverInstances: status 400 AccessDeniedException not allowed"}
  - {name: throttled, lookup: web, error: RATE_LIMITED}
  - {name: invalid for another reason than the name, lookup: web, error: InvalidInput}
  - {name: another server, lookup: web, error: status 404}
  - {name: other JSON, lookup: web, error: the list Instances expected}
  - {name: no instance can be read, lookup: web, error: "instance a: AWS_INSTANCE_PORT"}
  - {name: no namespace to list, list: [], error: no namespace has the HTTP name shop}
