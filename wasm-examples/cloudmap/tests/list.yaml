config: {url: "http://aws.test", namespace: shop}
exchanges:
  - request: POST http://aws.test/
    headers: {x-amz-target: Route53AutoNaming_v20170314.ListNamespaces}
    answer: '{"Namespaces": [{"Id": "ns-1", "Name": "shop", "Properties": {"HttpProperties": {"HttpName": "shop-x7"}}}], "NextToken": "n"}'
  - request: POST http://aws.test/
    body: '{"Filters":[{"Name":"HTTP_NAME","Values":["shop"]},{"Name":"RESOURCE_OWNER","Values":["SELF"]}],"NextToken":"n"}'
    answer: '{"Namespaces": [{"Id": "ns-2", "Name": "shop", "Properties": {"HttpProperties": {"HttpName": "shop"}}}]}'
  - request: POST http://aws.test/
    headers: {x-amz-target: Route53AutoNaming_v20170314.ListServices}
    answer: '{"Services": [{"Name": "web"}], "NextToken": "p2"}'
  - {request: POST http://aws.test/, answer: '{"Services": [], "NextToken": "p3"}'}
  - request: POST http://aws.test/
    body: '{"Filters":[{"Name":"NAMESPACE_ID","Values":["ns-2"]}],"NextToken":"p3"}'
    answer: '{"Services": [{"Name": "db"}]}'
cases:
  - {name: pages of which one is empty, list: [web, db]}
