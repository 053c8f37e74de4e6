config: {label: app}
exchanges:
  - request: GET http://docker/events?since=1&filters=%7B%22type%22%3A%5B%22container%22%2C%22network%22%5D%2C%22event%22%3A%5B%22start%22%2C%22die%22%2C%22destroy%22%2C%22pause%22%2C%22unpause%22%2C%22rename%22%2C%22health_status%22%2C%22connect%22%2C%22disconnect%22%5D%7D
    chunks: [{after: 1s, answer: "{\"Type\": \"container\", \"Action\": \"pause\", \"Actor\": {\"ID\": \"a1\"}}\n"}]
    stays_open: true
  - request: GET http://docker/containers/json?all=1&filters=%7B%22label%22%3A%5B%22app%22%5D%7D
    answer: '[{"Id": "a1", "Names": ["/web-1"], "State": "running", "Labels": {"app": "web"}, "NetworkSettings": {"Networks": {"bridge": {"IPAddress": "172.17.0.2"}}}}]'
  - request: GET http://docker/containers/json?all=1&filters=%7B%22id%22%3A%5B%22a1%22%5D%2C%22label%22%3A%5B%22app%22%5D%7D
    answer: '[{"Id": "a1", "Names": ["/web-1"], "State": "paused", "Labels": {"app": "web"}, "NetworkSettings": {"Networks": {"bridge": {"IPAddress": "172.17.0.2"}}}}]'
  - request: GET http://docker/containers/json?all=1&filters=%7B%22label%22%3A%5B%22app%22%5D%7D
    answer: '[]'
cases:
  - name: an event is passed on at once, and a list finds what had none
    watch: 3m
    heartbeats: 15
    commits:
      - {complete: true, emits: [{upsert: {name: web, instances: [{id: a1, address: 172.17.0.2, health: passing, metadata: {container: web-1}}]}}]}
      - {by: 1s, emits: [{upsert: {name: web, instances: [{id: a1, address: 172.17.0.2, health: maintenance, metadata: {container: web-1}}]}}]}
      - {by: 11s, emits: [{delete: web}]}
