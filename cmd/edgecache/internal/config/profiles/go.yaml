# A proxy of Go modules.
# Advised for: */@v/* */@latest

# The packages are public, so clients share an entry although their headers differ, unless Vary names the header.
forward: ["*"]
# A build needs last year's lists and files as much as today's.
stale_if_error: 8760h
rules:
  # A version of a module never changes.
  - {path: "*.zip", ttl: 8760h}
  - {path: "*.mod", ttl: 8760h}
  # These outlast an outage, even if the origin calls them private.
  - {path: "*/@v/*", content: file}
  - {path: "*/@latest", content: file}
  - {path: "*/sumdb/*", content: file}
  # A checksum database that is in hosts has its entries here.
  - {path: "/_hosts/*/lookup/*", content: file}
  - {path: "/_hosts/*/tile/*", content: file}
  - {path: "/_hosts/*/latest", content: file}
