# A sparse index of crates.
# Advised for: *.crate */crates/*/download

# Its clients send these, which name no user, so the origin's Vary decides. Any header that the node does not know stays in the cache key.
forward: [Accept*, Content-*, Date]
# A build needs last year's lists and files as much as today's.
stale_if_error: 8760h
# Uploads stream through, so the origin sets their limit.
max_upload: 1TiB
rules:
  # It says by a whole URL where the crates are.
  - {path: /config.json, replace_links: true}
  # A published crate is as fresh as the origin says. Your ttl counts only if it says nothing.
  - {path: "*/download", immutable: true, ttl: 0s}
  - {path: "*.crate", immutable: true, ttl: 0s}
  # These outlast an outage, even if the origin calls them private.
  - {path: "*/config.json", content: index}
  - {path: "*/download", content: file}
  - {path: "*.crate", content: file}
  # The default registry has its sessions and tokens here.
  - {path: "*/api/private/*", content: none}
  - {path: "*/api/v1/me/*", content: none}
  - {path: "*/*/*", content: file}
