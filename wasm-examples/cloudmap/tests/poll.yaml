config: {url: "http://aws.test", data_url: "http://data.test", namespace: shop}
exchanges:
  - {request: POST http://aws.test/, answer: '{"Namespaces": [{"Id": "n", "Properties": {"HttpProperties": {"HttpName": "shop"}}}]}'}
  - {request: POST http://aws.test/, answer: '{"Services": [{"Name": "db"}], "NextToken": "p2"}'}
  - {request: POST http://aws.test/, answer: '{"Services": [{"Name": "web"}]}'}
  - {request: POST http://data.test/, answer: '{"Instances": [{"InstanceId": "d", "HealthStatus": "HEALTHY", "Attributes": {"AWS_INSTANCE_CNAME": "d"}}]}'}
  - {request: POST http://data.test/, answer: '{"Instances": [{"InstanceId": "a", "HealthStatus": "HEALTHY", "Attributes": {"AWS_INSTANCE_CNAME": "a"}}, {"InstanceId": "b", "HealthStatus": "HEALTHY", "Attributes": {"AWS_INSTANCE_CNAME": "b"}}]}'}
  - {request: POST http://aws.test/, answer: '{"Namespaces": [{"Id": "n", "Properties": {"HttpProperties": {"HttpName": "shop"}}}]}'}
  - {request: POST http://aws.test/, answer: '{"Services": [{"Name": "db"}, {"Name": "web"}]}'}
  - {request: POST http://data.test/, answer: '{"Instances": [{"InstanceId": "d", "HealthStatus": "UNHEALTHY", "Attributes": {"AWS_INSTANCE_CNAME": "d"}}]}'}
  - {request: POST http://data.test/, answer: '{"Instances": [{"InstanceId": "b", "HealthStatus": "HEALTHY", "Attributes": {"AWS_INSTANCE_CNAME": "b"}}, {"InstanceId": "a", "HealthStatus": "HEALTHY", "Attributes": {"AWS_INSTANCE_CNAME": "a"}}]}'}
  - {request: POST http://aws.test/, answer: '{"Namespaces": [{"Id": "n", "Properties": {"HttpProperties": {"HttpName": "shop"}}}]}'}
  - {request: POST http://aws.test/, answer: '{"Services": [{"Name": "web"}]}'}
  - {request: POST http://data.test/, answer: '{"Instances": [{}]}'}
  - {request: POST http://aws.test/, answer: '{"Namespaces": [{"Id": "n", "Properties": {"HttpProperties": {"HttpName": "shop"}}}]}'}
  - {request: POST http://aws.test/, answer: '{"Services": [{"Name": "web"}]}'}
  - {request: POST http://data.test/, answer: '{"Instances": [{"InstanceId": "a", "HealthStatus": "HEALTHY", "Attributes": {"AWS_INSTANCE_CNAME": "a"}}]}'}
  - {request: POST http://aws.test/, answer: '{"Namespaces": [{"Id": "n", "Properties": {"HttpProperties": {"HttpName": "shop"}}}]}'}
  - {request: POST http://aws.test/, answer: '{"Services": [{"Name": "web"}]}'}
  - {request: POST http://data.test/, status: 500}
cases:
  - name: first
    poll: ""
    emits:
      - upsert: {name: db, instances: [{id: d, address: d, health: passing}]}
      - upsert: {name: web, instances: [{id: a, address: a, health: passing}, {id: b, address: b, health: passing}]}
    cursor: "2"
  - {name: health counts and order does not, poll: "2", emits: [{upsert: {name: db, instances: [{id: d, address: d, health: critical}]}}]}
  - {name: one cannot be read and one is gone, deliberate: true, poll: "2", emits: [{invalidate: web}, {delete: db}], cursor: "1"}
  - {name: a cursor of another, poll: "7", emits: [{again: true}, {upsert: {name: web, instances: [{id: a, address: a, health: passing}]}}]}
  - {name: down, poll: "1", error: status 500}
