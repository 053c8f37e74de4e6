# A hub of models, for huggingface_hub.
# Advised for: /api/resolve-cache/* */resolve/main/*

# Its clients send these, which name no user, so the origin's Vary decides. Any header that the node does not know stays in the cache key.
forward: [Accept*, Content-*, Date, X-Hf-Download-Counter]
# A build needs last year's lists and files as much as today's.
stale_if_error: 8760h
# Uploads stream through, so the origin sets their limit.
max_upload: 1TiB
rules:
  # These paths name a commit, so they are as fresh as the origin says. Your ttl counts only if it says nothing.
  - {path: "/api/resolve-cache/*", immutable: true, ttl: 0s}
  # Clients ask by POST for the sizes and hashes of files. The glob demands a type, an owner and a name, since a repository may be called paths-info.
  - {path: "*/api/*/*/*/paths-info/*", cache_post: true}
  # The hub hands out tokens here.
  - {path: "*/xet-*-token/*", content: none}
  - {path: "*/jwt", content: none}
  # These outlast an outage, even if the origin says no-store.
  - {path: "*/resolve/*", content: file}
  - {path: "*/api/resolve-cache/*", content: file}
  - {path: "*/api/models/*", content: file}
  - {path: "*/api/datasets/*", content: file}
