# A repository of Debian packages.
# Advised for: */dists/* *.deb

# Its clients send these, which name no user, so the origin's Vary decides. Any header that the node does not know stays in the cache key.
forward: [Accept*, Content-*, Date]
# A build needs last year's lists and files as much as today's.
stale_if_error: 8760h
rules:
  # A package is as fresh as the origin says. Your ttl counts only if it says nothing. A list that matches its hash is fresh for a year.
  - {path: "*.deb", immutable: true, ttl: 0s}
  - {path: "*/by-hash/*", immutable: true, ttl: 0s}
  # These outlast an outage, even if the origin calls them private.
  - {path: "*/dists/*", content: file}
  - {path: "*/by-hash/*", content: file}
  - {path: "*/pool/*", content: file}
  - {path: "*.deb", content: file}
  - {path: "*Release", content: file}
  - {path: "*/Release.gpg", content: file}
  - {path: "*/Packages*", content: file}
