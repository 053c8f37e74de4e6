config:
  url: http://registry.test
  lookup: "{url}/v1/services/{name}"
  headers: {Authorization: "Bearer ${secret.registry}"}
  instances: /data/instances
  fields: {id: /uuid, host_port: /addr, zone: /labels/az, weight: /load, version: /release, health: /state, metadata: /labels, tls: /secure}
  health_values: {UP: passing, DOWN: critical, "*": unknown}
  ttl_ms: 30000
exchanges:
  - request: GET http://registry.test/v1/services/web
    headers: {accept: application/json, authorization: "Bearer ${secret.registry}"}
    answer_headers: {etag: '"1"'}
    file: web.json
  - request: GET http://registry.test/v1/services/web
    headers: {if-none-match: '"1"'}
    status: 304
  - {request: GET http://registry.test/v1/services/none, status: 404, answer: '{"error": "no such service"}'}
  - {request: GET http://registry.test/v1/services/team%2Fdb, answer: '{"data": {"instances": []}}'}
  - {request: GET http://registry.test/v1/services/null, answer: '{"data": {"instances": null}}'}
  - {request: GET http://registry.test/v1/services/down, status: 503}
  - {request: GET http://registry.test/v1/services/moved, status: 301, answer_headers: {location: "http://other.test/"}}
  - {request: GET http://registry.test/v1/services/refused, error: unavailable}
  - {request: GET http://registry.test/v1/services/late, error: timeout}
  - {request: GET http://registry.test/v1/services/denied, error: denied}
  - {request: GET http://registry.test/v1/services/html, answer_headers: {content-type: text/html}, answer: "<html>Sign in</html>"}
  - {request: GET http://registry.test/v1/services/half, answer: '{"data": {"instances": [{"uuid": "a", "ad'}
  - {request: GET http://registry.test/v1/services/other, answer: '{"data": {"servers": []}}'}
  - {request: GET http://registry.test/v1/services/type, answer: '{"data": {"instances": [{"addr": "h:1"}, {"addr": "h:2", "state": {}}]}}'}
  - {request: GET http://registry.test/v1/services/port, answer: '{"data": {"instances": [{"addr": "h:99999"}]}}'}
  - {request: GET http://registry.test/v1/services/twice, answer: '{"data": {"instances": [{"addr": "h:1"}, {"addr": "h:1"}]}}'}
  - {request: GET http://registry.test/v1/services/taken, answer: '{"data": {"instances": [{"uuid": "a", "addr": "h:1"}, {"uuid": "a", "addr": "h:2"}]}}'}
cases:
  - name: found
    lookup: web
    record:
      name: web
      ttl_ms: 30000
      instances:
        - {id: a, address: 10.0.0.1, port: 8080, zone: eu-1a, weight: 0.5, version: 1.4.2, health: passing, tls: true, metadata: {az: eu-1a, rack: "7"}}
        - {id: b, address: "fd00::2", port: 8080, zone: eu-1b, weight: 2, version: "2", health: critical, metadata: {az: eu-1b, "é\"": '{"x":[1,null]}'}}
        - {address: host.test, port: 80, health: unknown}
    version: '290751a5:"1"'
  - {name: held, lookup: web, have: '290751a5:"1"', not_modified: true}
  - {name: absent, lookup: none, not_found: true}
  - {name: a name with a slash, lookup: team/db, record: {name: team/db, instances: [], ttl_ms: 30000}}
  - {name: a list that is null, lookup: "null", record: {name: "null", instances: [], ttl_ms: 30000}}
  - {name: down, lookup: down, error: "status 503"}
  - {name: moved, lookup: moved, error: "status 301 to http://other.test/: redirects are not followed"}
  - {name: refused, lookup: refused, error: "no connection"}
  - {name: late, lookup: late, error: "no answer in time"}
  - {name: denied, lookup: denied, error: "DENIED: GET http://registry.test/v1/services/denied: not sent"}
  - {name: a page instead, lookup: html, error: 'JSON expected, found markup of type "text/html"'}
  - {name: half an answer, lookup: half, error: "a quote expected, found the end"}
  - {name: another shape, lookup: other, error: "instances (/data/instances): a list expected, found nothing"}
  - {name: another type, lookup: type, error: "instances[1].health (/state): a text expected, found an object"}
  - {name: no port, lookup: port, error: 'instances[0].host_port (/addr): "h:99999": host:port expected'}
  - {name: one instance twice, lookup: twice, record: {name: twice, ttl_ms: 30000, instances: [{address: h, port: 1}]}}
  - {name: one id twice, lookup: taken, error: "is taken by instance 0"}
