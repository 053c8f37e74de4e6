config: {label: app, project: shop, network: front, port: 8080, metadata: [tier, absent, image]}
exchanges:
  - request: GET http://docker/containers/json?all=1&filters=%7B%22label%22%3A%5B%22app%3Dweb%22%2C%22com.docker.compose.project%3Dshop%22%5D%7D
    answer: |
      [
      {"Id": "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa", "Names": ["/web-1"], "Image": "web:1", "State": "running", "Status": "Up 2 minutes", "Labels": {"com.docker.compose.service": "x", "app": "web", "com.docker.compose.project": "shop", "tier": "front"}, "Ports": [{"PrivatePort": 80, "Type": "tcp"}], "NetworkSettings": {"Networks": {"back": {"IPAddress": "10.2.0.2"}, "front": {"IPAddress": "10.1.0.2"}}}},
      {"Id": "bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb", "Names": ["/web-2"], "Image": "web:1", "State": "running", "Status": "Up 2 minutes", "Labels": {"com.docker.compose.service": "x", "app": "web", "com.docker.compose.project": "shop", "tier": "front"}, "Ports": [], "NetworkSettings": {"Networks": {"bridge": {"IPAddress": "172.17.0.2"}}}},
      {"Id": "cccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccc", "Names": ["/blog-1"], "Image": "web:1", "State": "running", "Status": "Up 2 minutes", "Labels": {"com.docker.compose.service": "x", "app": "web", "com.docker.compose.project": "blog", "tier": "front"}, "Ports": [], "NetworkSettings": {"Networks": {"front": {"IPAddress": "10.1.0.3"}}}}
      ]
cases:
  - name: one network of one project
    lookup: web
    record:
      name: web
      metadata: {left_out: "web-2: it has no address on the network front"}
      instances:
        - {id: aaaaaaaaaaaa, address: "10.1.0.2", port: 8080, health: passing, metadata: {container: web-1, image: "web:1", project: shop, tier: front}}
