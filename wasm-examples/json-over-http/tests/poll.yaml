config: {url: "http://registry.test", list: "{url}/all", instances: /instances, poll_ms: 2000}
exchanges:
  - {request: GET http://registry.test/all, answer: '[{"name": "a", "instances": [{"address": "h1"}]}, {"name": "b", "instances": [{"address": "h2"}]}]', answer_headers: {etag: '"1"'}}
  - {request: GET http://registry.test/all, headers: {if-none-match: '"1"'}, status: 304}
  - {request: GET http://registry.test/all, headers: {if-none-match: '"1"'}, answer: '[{"name": "b", "instances": [{"address": "h2"}]}, {"name": "a", "instances": [{"address": "h1"}]}]'}
  - {request: GET http://registry.test/all, answer: '[{"name": "a", "instances": [{"address": "h3"}]}]'}
  - {request: GET http://registry.test/all, answer: '[{"name": "a", "instances": [{"address": "h3"}]}]'}
  - {request: GET http://registry.test/all, answer: '[{"name": "a", "instances": [{"address": "h3"}]}]'}
  - {request: GET http://registry.test/all, answer: '[]'}
  - {request: GET http://registry.test/all, answer: '[{"name": "a", "instances": [{}]}]'}
  - {request: GET http://registry.test/all, status: 500}
cases:
  - {name: first, poll: "", emits: [{upsert: {name: a, instances: [{address: h1}]}}, {upsert: {name: b, instances: [{address: h2}]}}], cursor: "6818f43c2b048e95", wait_ms: 2000}
  - {name: not modified, poll: "6818f43c2b048e95", emits: [], cursor: "6818f43c2b048e95", wait_ms: 2000}
  - {name: the same in another order, poll: "6818f43c2b048e95", emits: [], cursor: "6818f43c2b048e95"}
  - {name: changed, poll: "6818f43c2b048e95", emits: [{upsert: {name: a, instances: [{address: h3}]}}, {delete: b}], cursor: "294f5fa77e962c98"}
  - {name: a cursor of another, poll: ffff, emits: [{again: true}, {upsert: {name: a, instances: [{address: h3}]}}], cursor: "294f5fa77e962c98"}
  - {name: first again, poll: "", emits: [{upsert: {name: a, instances: [{address: h3}]}}], cursor: "294f5fa77e962c98"}
  - {name: an empty list deletes nothing, poll: "294f5fa77e962c98", emits: [{again: true}]}
  - {name: what cannot be read, poll: "294f5fa77e962c98", error: "instances[0].address (/address): nothing is there"}
  - {name: down, poll: "294f5fa77e962c98", error: "status 500"}
