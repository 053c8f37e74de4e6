exchanges:
  - request: GET http://docker/containers/json?all=1&filters=%7B%22label%22%3A%5B%22com.docker.compose.service%3Dweb%22%5D%7D
    answer: |
      [
      {"Id": "bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb", "Names": ["/web-2"], "Image": "web:1", "State": "running", "Status": "Up 2 minutes (healthy)", "Labels": {"com.docker.compose.service": "web"}, "Ports": [{"PrivatePort": 443, "Type": "tcp"}, {"PrivatePort": 53, "Type": "udp"}, {"PrivatePort": 80, "Type": "tcp"}], "NetworkSettings": {"Networks": {"front": {"IPAddress": "10.1.0.2"}, "back": {"IPAddress": "10.2.0.2"}}}},
      {"Id": "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa", "Names": ["/web-1"], "Image": "web:1", "State": "running", "Status": "Up 2 minutes", "Labels": {"com.docker.compose.service": "web", "edgecache.port": "9000", "password": "hidden"}, "Ports": [{"PrivatePort": 80, "Type": "tcp"}], "NetworkSettings": {"Networks": {"bridge": {"IPAddress": "172.17.0.2"}}}},
      {"Id": "cccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccc", "Names": ["/web-3"], "Image": "web:1", "State": "running", "Status": "Up 1 second (health: starting)", "Labels": {"com.docker.compose.service": "web"}, "Ports": [], "NetworkSettings": {"Networks": {"six": {"IPAddress": "", "GlobalIPv6Address": "fd00::3"}}}},
      {"Id": "dddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddd", "Names": ["/web-4"], "Image": "web:1", "State": "running", "Status": "Up 1 hour (unhealthy)", "Labels": {"com.docker.compose.service": "web"}, "Ports": [], "NetworkSettings": {"Networks": {"bridge": {"IPAddress": "172.17.0.2"}}}},
      {"Id": "eeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeee", "Names": ["/web-5"], "Image": "web:1", "State": "paused", "Status": "Up 1 hour (Paused)", "Labels": {"com.docker.compose.service": "web"}, "Ports": [], "NetworkSettings": {"Networks": {"bridge": {"IPAddress": "172.17.0.2"}}}},
      {"Id": "ffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff", "Names": ["/web-6"], "Image": "web:1", "State": "restarting", "Status": "Up 2 minutes", "Labels": {"com.docker.compose.service": "web"}, "Ports": [], "NetworkSettings": {"Networks": {"bridge": {"IPAddress": "172.17.0.2"}}}},
      {"Id": "gggggggggggggggggggggggggggggggggggggggggggggggggggggggggggggggg", "Names": ["/web-run"], "Image": "web:1", "State": "running", "Status": "Up 2 minutes", "Labels": {"com.docker.compose.service": "web", "com.docker.compose.oneoff": "True"}, "Ports": [], "NetworkSettings": {"Networks": {"bridge": {"IPAddress": "172.17.0.2"}}}},
      {"Id": "hhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhh", "Names": ["/web-7"], "Image": "web:1", "State": "running", "Status": "Up 2 minutes", "Labels": {"com.docker.compose.service": "web"}, "Ports": [], "NetworkSettings": {"Networks": {"host": {"IPAddress": ""}}}}
      ]
  - request: GET http://docker/containers/json?all=1&filters=%7B%22label%22%3A%5B%22com.docker.compose.service%3Ddb%22%5D%7D
    answer: |
      [
      {"Id": "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa", "Names": ["/db-1"], "Image": "web:1", "State": "exited", "Status": "Up 2 minutes", "Labels": {"com.docker.compose.service": "db"}, "Ports": [], "NetworkSettings": {"Networks": {"bridge": {"IPAddress": "172.17.0.2"}}}}
      ]
  - request: GET http://docker/containers/json?all=1&filters=%7B%22label%22%3A%5B%22com.docker.compose.service%3Dnew%22%5D%7D
    answer: |
      [
      {"Id": "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa", "Names": ["/new-1"], "Image": "web:1", "State": "created", "Status": "Up 2 minutes", "Labels": {"com.docker.compose.service": "new"}, "Ports": [], "NetworkSettings": {"Networks": {"bridge": {"IPAddress": "172.17.0.2"}}}}
      ]
  - request: GET http://docker/containers/json?all=1&filters=%7B%22label%22%3A%5B%22com.docker.compose.service%22%5D%7D
    answer: |
      [
      {"Id": "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa", "Names": ["/web-1"], "Image": "web:1", "State": "running", "Status": "Up 2 minutes", "Labels": {"com.docker.compose.service": "web"}, "Ports": [], "NetworkSettings": {"Networks": {"bridge": {"IPAddress": "172.17.0.2"}}}},
      {"Id": "bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb", "Names": ["/web-2"], "Image": "web:1", "State": "running", "Status": "Up 2 minutes", "Labels": {"com.docker.compose.service": "web"}, "Ports": [], "NetworkSettings": {"Networks": {"bridge": {"IPAddress": "172.17.0.2"}}}},
      {"Id": "cccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccc", "Names": ["/db-1"], "Image": "web:1", "State": "exited", "Status": "Up 2 minutes", "Labels": {"com.docker.compose.service": "db"}, "Ports": [], "NetworkSettings": {"Networks": {"bridge": {"IPAddress": "172.17.0.2"}}}},
      {"Id": "dddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddd", "Names": ["/odd-1"], "Image": "web:1", "State": "running", "Status": "Up 2 minutes", "Labels": {"com.docker.compose.service": ""}, "Ports": [], "NetworkSettings": {"Networks": {"bridge": {"IPAddress": "172.17.0.2"}}}}
      ]
cases:
  - name: addresses, ports and health
    lookup: web
    record:
      name: web
      metadata: {left_out: "web-7: it has no address; the setting host gives one to containers on the host's network"}
      instances:
        - {id: aaaaaaaaaaaa, address: "172.17.0.2", port: 9000, health: passing, metadata: {container: web-1, image: "web:1"}}
        - {id: bbbbbbbbbbbb, address: "10.2.0.2", port: 80, health: passing, metadata: {container: web-2, image: "web:1"}}
        - {id: cccccccccccc, address: "fd00::3", health: critical, metadata: {container: web-3, image: "web:1"}}
        - {id: dddddddddddd, address: "172.17.0.2", health: critical, metadata: {container: web-4, image: "web:1"}}
        - {id: eeeeeeeeeeee, address: "172.17.0.2", health: maintenance, metadata: {container: web-5, image: "web:1"}}
  - {name: all containers are stopped, lookup: db, deliberate: true, record: {name: db, instances: []}}
  - {name: none has ever run, lookup: new, deliberate: true, not_found: true}
  - {name: names, list: [db, web]}
