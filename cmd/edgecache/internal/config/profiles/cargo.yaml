# A sparse index of crates.
# Advised for: *.crate */crates/*/download

# The packages are public, so clients share an entry although their headers differ, unless Vary names the header.
forward: ["*"]
# A build needs last year's lists and files as much as today's.
stale_if_error: 8760h
# Uploads stream through, so the origin sets their limit.
max_upload: 1TiB
rules:
  # It says by a whole URL where the crates are.
  - {path: /config.json, replace_links: true}
  # A published crate never changes.
  - {path: "*/download", ttl: 8760h}
  - {path: "*.crate", ttl: 8760h}
  # These outlast an outage, even if the origin calls them private.
  - {path: "*/config.json", content: index}
  - {path: "*/download", content: file}
  - {path: "*.crate", content: file}
  # The default registry has its sessions and tokens here.
  - {path: "*/api/private/*", content: none}
  - {path: "*/api/v1/me/*", content: none}
  - {path: "*/*/*", content: file}
