# An npm registry.
# Advised for: */-/*.tgz /@*%2f* /@*%2F*

# Its clients send these, which name no user, so the origin's Vary decides. Any header that the node does not know stays in the cache key.
forward: [Accept*, Content-*, Date, Npm-*, X-Fetch-Attempts]
# A build needs last year's lists and files as much as today's.
stale_if_error: 8760h
# Uploads stream through, so the origin sets their limit.
max_upload: 1TiB
rules:
  # A published version is as fresh as the origin says. Your ttl counts only if it says nothing.
  - {path: "*.tgz", immutable: true, ttl: 0s}
  # Each install asks for advisories by POST, and would wait for a silent origin.
  - {path: "*/-/npm/v1/security/*", cache_post: true}
  # The list of a package's versions links to them by whole URLs.
  - {path: "*", replace_links: true}
  # These outlast an outage, even if the origin calls them private.
  - {path: "*.tgz", content: file}
  # GitLab has the registry of a group below a /-/ of its own.
  - {path: "*/-/packages/npm/-/*", content: none}
  - {path: "*/-/packages/npm/*", content: index}
  # npm has its logins, tokens and other routes here. Any other path names a package, even /token.
  - {path: "*/-/*", content: none}
  - {path: "*", content: index}
