# A server of plain files, or a public bucket.

# The packages are public, so clients share an entry although their headers differ, unless Vary names the header.
forward: ["*"]
# A build needs last year's lists and files as much as today's.
stale_if_error: 8760h
# Uploads stream through, so the origin sets their limit.
max_upload: 1TiB
rules:
  # These outlast an outage, even if the origin calls them private. None has a TTL, because no protocol says which names never change.
  - {path: "*", content: file}
