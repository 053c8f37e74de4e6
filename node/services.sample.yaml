# Services that this node answers for. Edit the file: changes are seen at once.
#
#   curl http://127.0.0.1:7400/v1/services/example
#
# Only name and instances are needed, and of an instance only its address.
services:
  - name: example
    metadata: {team: platform}
    instances:
      - {id: example-1, address: 127.0.0.1, port: 8080, health: passing, zone: local-a, version: 1.0.0, tags: [stable]}
      - {id: example-2, address: 127.0.0.1, port: 8081, health: passing, zone: local-b, version: 1.1.0, tags: [canary]}
