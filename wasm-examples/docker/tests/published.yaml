config: {published: true, host: engine.test}
exchanges:
  - request: GET http://docker/containers/json?all=1&filters=%7B%22label%22%3A%5B%22com.docker.compose.service%3Dweb%22%5D%7D
    answer: |
      [
      {"Id": "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa", "Names": ["/web-1"], "Image": "web:1", "State": "running", "Status": "Up 2 minutes", "Labels": {"com.docker.compose.service": "web"}, "Ports": [{"PrivatePort": 22, "Type": "tcp"}, {"PrivatePort": 443, "Type": "tcp", "IP": "0.0.0.0", "PublicPort": 8443}, {"PrivatePort": 80, "Type": "tcp", "IP": "::", "PublicPort": 8080}, {"PrivatePort": 80, "Type": "tcp", "IP": "0.0.0.0", "PublicPort": 8080}], "NetworkSettings": {"Networks": {"bridge": {"IPAddress": "172.17.0.2"}}}},
      {"Id": "bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb", "Names": ["/web-2"], "Image": "web:1", "State": "running", "Status": "Up 2 minutes", "Labels": {"com.docker.compose.service": "web", "edgecache.port": "443"}, "Ports": [{"PrivatePort": 80, "Type": "tcp", "IP": "0.0.0.0", "PublicPort": 8081}, {"PrivatePort": 443, "Type": "tcp", "IP": "10.0.0.7", "PublicPort": 8444}], "NetworkSettings": {"Networks": {"bridge": {"IPAddress": "172.17.0.2"}}}},
      {"Id": "cccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccc", "Names": ["/web-3"], "Image": "web:1", "State": "running", "Status": "Up 2 minutes", "Labels": {"com.docker.compose.service": "web"}, "Ports": [{"PrivatePort": 80, "Type": "tcp"}, {"PrivatePort": 53, "Type": "udp", "IP": "0.0.0.0", "PublicPort": 53}], "NetworkSettings": {"Networks": {"bridge": {"IPAddress": "172.17.0.2"}}}}
      ]
cases:
  - name: published ports
    lookup: web
    record:
      name: web
      metadata: {left_out: "web-3: it publishes no TCP port"}
      instances:
        - {id: aaaaaaaaaaaa, address: "engine.test", port: 8080, health: passing, metadata: {container: web-1, image: "web:1"}}
        - {id: bbbbbbbbbbbb, address: "10.0.0.7", port: 8444, health: passing, metadata: {container: web-2, image: "web:1"}}
