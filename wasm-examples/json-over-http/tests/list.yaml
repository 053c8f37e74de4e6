config: {url: "http://registry.test", list: "{url}/services", items: /services, instances: /endpoints, instances_are: object}
exchanges:
  - request: GET http://registry.test/services
    answer: '{"services": {"web": {"endpoints": {"a": {"address": "10.0.0.1"}}}, "db": {"endpoints": {}}}}'
  - {request: GET http://registry.test/services, status: 404}
cases:
  - {name: names, list: [db, web]}
  - {name: no list is no absence, lookup: web, error: "status 404"}
