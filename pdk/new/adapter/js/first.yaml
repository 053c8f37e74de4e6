config: {url: "http://registry.test"}
exchanges: # what the registry answers
  - request: GET http://registry.test/services/web
    answer: '{"items": [{"id": "a", "host": "10.0.0.1", "port": 8080, "zone": "z1"}], "next": "?page=2"}'
  - request: GET http://registry.test/services/web?page=2
    answer: '{"items": [{"id": "b", "host": "10.0.0.2", "port": 8080}]}'
  - {request: GET http://registry.test/services/a%2Fb, answer: '{"items": []}'}
  - {request: GET http://registry.test/services/none, status: 404}
  - {request: GET http://registry.test/services/down, status: 503}
  - {request: GET http://registry.test/services/page, answer: '<html>'}
  - {request: GET http://registry.test/services/gone, error: unavailable}
  - {request: GET http://registry.test/services, answer: '{"items": [{"name": "web"}, {"name": "db"}]}'}
cases:
  - name: two pages
    lookup: web
    record: {name: web, instances: [{id: a, address: 10.0.0.1, port: 8080, zone: z1}, {id: b, address: 10.0.0.2, port: 8080}]}
  - {name: a name with a slash, lookup: a/b, record: {name: a/b, instances: []}}
  - {name: not found, lookup: none, not_found: true}
  - {name: down, lookup: down, error: "status 503"}
  - {name: a page of HTML, lookup: page, error: "no JSON"}
  - {name: no connection, lookup: gone, error: "no connection"}
  - {name: all names, list: [web, db]}
