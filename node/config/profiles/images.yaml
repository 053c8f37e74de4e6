# A container registry.
# Advised for: /v2/*/manifests/* /v2/*/blobs/sha256:*

# The node fetches the tokens and follows the redirects, so all clients share its entries.
container_registry: true
# Its clients send these, which name no user, so the origin's Vary decides. Any header that the node does not know stays in the cache key.
forward: [Accept*, Content-*, Date]
# A rollback needs last year's image as much as today's.
stale_if_error: 8760h
# Uploads stream through, so the origin sets their limit.
max_upload: 1TiB
rules:
  # What matches its digest is fresh for a year, whatever your ttl is. A tag can move, so it is revalidated.
  - {path: "*/blobs/*:*", immutable: true, ttl: 0s}
  - {path: "*/manifests/*:*", immutable: true, ttl: 0s}
  # These outlast an outage, even if the origin says no-store.
  - {path: "*/manifests/*", content: file}
  - {path: "*/blobs/*:*", content: file}
  - {path: "*/referrers/*", content: file}
  - {path: "*/tags/list", content: file}
