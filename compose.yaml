# Three members with TLS, tokens and a cluster key of their own. docs/operate/install.md explains them.
#
#   mkdir -m 700 cluster && echo "EDGECACHE_USER=$(id -u):$(id -g)" >>.env
#   docker compose run --rm --build init
#   docker compose up --wait
name: edgecache

x-container: &container
  build: .
  # The files in ./cluster are private, so the containers run as their owner.
  user: ${EDGECACHE_USER:?set it to your user and group, as the first lines of compose.yaml show}
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-member: &member
  <<: *container
  command: [serve, --config, edgecache.yaml]
  restart: unless-stopped
  # A node drains its clients, and then closes its disk.
  stop_grace_period: 30s
  healthcheck:
    test: [CMD, edgecache, status, --config, edgecache.yaml]
    interval: 10s
    start_period: 1m

services:
  init:
    <<: *container
    profiles: [setup]
    network_mode: none
    command: [init, edge-1, edge-2, edge-3, --dir, .]
    volumes:
      - {type: bind, source: ./cluster, target: /var/lib/edgecache, bind: {create_host_path: false}}

  # Each member sees only its own folder, and none sees the key of the CA.
  edge-1:
    <<: *member
    ports: ["127.0.0.1:7400:7400", "127.0.0.1:7401:7401"]
    volumes:
      - {type: bind, source: ./cluster/edge-1, target: /var/lib/edgecache, bind: {create_host_path: false}}
  edge-2:
    <<: *member
    ports: ["127.0.0.1:7410:7400", "127.0.0.1:7411:7401"]
    volumes:
      - {type: bind, source: ./cluster/edge-2, target: /var/lib/edgecache, bind: {create_host_path: false}}
  edge-3:
    <<: *member
    ports: ["127.0.0.1:7420:7400", "127.0.0.1:7421:7401"]
    volumes:
      - {type: bind, source: ./cluster/edge-3, target: /var/lib/edgecache, bind: {create_host_path: false}}
