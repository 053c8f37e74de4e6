# A repository of Helm charts.
# Advised for: /index.yaml

# The packages are public, so clients share an entry although their headers differ, unless Vary names the header.
forward: ["*"]
# A build needs last year's lists and files as much as today's.
stale_if_error: 8760h
# Uploads stream through, so the origin sets their limit.
max_upload: 1TiB
rules:
  # It links to the charts by whole URLs.
  - {path: /index.yaml, replace_links: true}
  # A version of a chart never changes.
  - {path: "*.tgz", ttl: 8760h}
  # These outlast an outage, even if the origin calls them private.
  - {path: "*/index.yaml", content: index}
  - {path: "*.tgz", content: file}
  - {path: "*.prov", content: file}
