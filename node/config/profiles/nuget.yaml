# A NuGet feed.
# Advised for: *.nupkg */v3/index.json

# Its clients send these, which name no user, so the origin's Vary decides. Any header that the node does not know stays in the cache key.
forward: [Accept*, Content-*, Date, X-Nuget-Client-Version, X-Nuget-Protocol-Version]
# A build needs last year's lists and files as much as today's.
stale_if_error: 8760h
# Uploads stream through, so the origin sets their limit.
max_upload: 1TiB
rules:
  # A published version is as fresh as the origin says. Your ttl counts only if it says nothing.
  - {path: "*.nupkg", immutable: true, ttl: 0s}
  # The documents link to each other by whole URLs.
  - {path: "*.json", replace_links: true}
  # These outlast an outage, even if the origin calls them private.
  - {path: "*.nupkg", content: file}
  - {path: "*.nuspec", content: file}
  - {path: "*.json", content: index}
