# A server of plain files, or a public bucket.

# Its clients send these, which name no user, so the origin's Vary decides. Any header that the node does not know stays in the cache key.
forward: [Accept*, Content-*, Date, X-Amz-Checksum-Mode]
# A build needs last year's lists and files as much as today's.
stale_if_error: 8760h
# Uploads stream through, so the origin sets their limit.
max_upload: 1TiB
rules:
  # These outlast an outage, even if the origin calls them private. None has a TTL, because no protocol says which names never change.
  - {path: "*", content: file}
