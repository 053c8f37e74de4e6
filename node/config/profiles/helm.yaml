# A repository of Helm charts.
# Advised for: /index.yaml

# Its clients send these, which name no user, so the origin's Vary decides. Any header that the node does not know stays in the cache key.
forward: [Accept*, Content-*, Date]
# A build needs last year's lists and files as much as today's.
stale_if_error: 8760h
# Uploads stream through, so the origin sets their limit.
max_upload: 1TiB
rules:
  # It links to the charts by whole URLs.
  - {path: /index.yaml, replace_links: true}
  # These outlast an outage, even if the origin calls them private. They have no TTL, because a publisher may replace a chart.
  - {path: "*/index.yaml", content: index}
  - {path: "*.tgz", content: file}
  - {path: "*.prov", content: file}
