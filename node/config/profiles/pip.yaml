# A Python package index, for pip and uv.
# Advised for: /simple/* *.whl *.whl.metadata

# Its clients send these, which name no user, so the origin's Vary decides. Any header that the node does not know stays in the cache key.
forward: [Accept*, Content-*, Date]
# A build needs last year's lists and files as much as today's.
stale_if_error: 8760h
# Uploads stream through, so the origin sets their limit.
max_upload: 1TiB
rules:
  # The index links to its files by whole URLs.
  - {path: "/simple/*", replace_links: true}
  # A published file is as fresh as the origin says. Your ttl counts only if it says nothing.
  - {path: "*.whl", immutable: true, ttl: 0s}
  - {path: "*.metadata", immutable: true, ttl: 0s}
  - {path: "*.tar.gz", immutable: true, ttl: 0s}
  # These outlast an outage, even if the origin calls them private.
  - {path: "*.whl", content: file}
  - {path: "*.metadata", content: file}
  - {path: "*.tar.gz", content: file}
  - {path: "*.tar.bz2", content: file}
  - {path: "*.zip", content: file}
  # An index may lie at any path, and pip ends that of a project with a slash.
  - {path: "*simple/*", content: index}
  # Warehouse has its forms for logging in here.
  - {path: "*/account/*/", content: none}
  - {path: "*/", content: index}
  - {path: "*.html", content: index}
