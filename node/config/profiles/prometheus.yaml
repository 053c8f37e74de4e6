# The query API of Prometheus, and of servers that imitate it.
# Advised for: */api/v1/query */api/v1/query_range */api/v1/labels */api/v1/series

# Each login has its own entries.
credentials: private
# These tell no tenant, so the origin's Vary decides. Any header that the node does not know stays in the cache key.
forward: [Accept-Charset, Accept-Language, Content-Language, Content-Type, Date, X-Requested-With]
# Grafana renews each user's token every ten minutes. In an outage, the new token gets that user's entries.
identity_headers: [X-Grafana-Id]
rules:
  # Clients send queries by POST, because they may be long.
  - {path: "*/api/v1/query", cache_post: true}
  - {path: "*/api/v1/query_range", cache_post: true}
  - {path: "*/api/v1/query_exemplars", cache_post: true}
  - {path: "*/api/v1/series", cache_post: true}
  - {path: "*/api/v1/labels", cache_post: true}
  - {path: "*/api/v1/format_query", cache_post: true}
  - {path: "*/api/v1/parse_query", cache_post: true}
