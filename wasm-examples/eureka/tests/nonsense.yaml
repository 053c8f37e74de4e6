# What may not be taken for an answer.
config: {url: "http://eureka.test/eureka"}
exchanges:
  - {request: GET http://eureka.test/eureka/apps/PAGE, answer: "<html>"}
  - {request: GET http://eureka.test/eureka/apps/HALF, answer: '{"application":{"name":"HALF","instance":[{"inst'}
  - {request: GET http://eureka.test/eureka/apps/TYPE, answer: '{"application":{"name":"TYPE","instance":"none"}}'}
  - {request: GET http://eureka.test/eureka/apps/EMPTY, answer: '{}'}
  - {request: GET http://eureka.test/eureka/apps/BUSY, status: 503, answer: "busy"}
  - {request: GET http://eureka.test/eureka/apps/GONE, error: unavailable}
  - {request: GET http://eureka.test/eureka/apps/LATE, error: timeout}
  - {request: GET http://eureka.test/eureka/apps/ONE, answer: '{"application":{"name":"ONE","instance":[{"instanceId":"a","ipAddr":"10.0.0.1","port":{"$":99999}},{"instanceId":"b","ipAddr":"10.0.0.2"}]}}'}
  - {request: GET http://eureka.test/eureka/apps/ALL, answer: '{"application":{"name":"ALL","instance":[{"instanceId":"a","ipAddr":"10.0.0.1","port":8080}]}}'}
  - {request: GET http://eureka.test/eureka/apps, answer: '{"applications":{"application":[{"name":"A"},{"name":{}}]}}'}
cases:
  - {name: a page, lookup: page, error: "no JSON at byte 1"}
  - {name: half of it, lookup: half, error: ends too early}
  - {name: a wrong type, lookup: type, error: "application.instance: a list expected, found a string"}
  - {name: nothing, lookup: empty, error: "application: an object expected"}
  - {name: busy, lookup: busy, error: "503"}
  - {name: gone, lookup: gone, error: unavailable}
  - {name: late, lookup: late, error: timed out}
  - {name: one instance is left out, lookup: one, record: {name: one, instances: [{id: b, address: 10.0.0.2}]}}
  - {name: all are wrong, lookup: all, error: none of its instances can be read}
  - {name: a list, list: [], error: "name is empty, missing or not a string"}
  - {name: a poll, poll: "", error: "name is empty, missing or not a string"}
