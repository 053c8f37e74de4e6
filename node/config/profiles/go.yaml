# A proxy of Go modules.
# Advised for: */@v/* */@latest

# Its clients send these, which name no user, so the origin's Vary decides. Any header that the node does not know stays in the cache key.
forward: [Accept*, Content-*, Date]
# A build needs last year's lists and files as much as today's.
stale_if_error: 8760h
rules:
  # A version of a module is as fresh as the origin says. Your ttl counts only if it says nothing.
  - {path: "*.zip", immutable: true, ttl: 0s}
  - {path: "*.mod", immutable: true, ttl: 0s}
  # These outlast an outage, even if the origin calls them private.
  - {path: "*/@v/*", content: file}
  - {path: "*/@latest", content: file}
  - {path: "*/sumdb/*", content: file}
  # A checksum database that is in hosts has its entries here.
  - {path: "/_hosts/*/lookup/*", content: file}
  - {path: "/_hosts/*/tile/*", content: file}
  - {path: "/_hosts/*/latest", content: file}
