# A NuGet feed.
# Advised for: *.nupkg */v3/index.json

# The packages are public, so clients share an entry although their headers differ, unless Vary names the header.
forward: ["*"]
# A build needs last year's lists and files as much as today's.
stale_if_error: 8760h
# Uploads stream through, so the origin sets their limit.
max_upload: 1TiB
rules:
  # A published version never changes.
  - {path: "*.nupkg", ttl: 8760h}
  # The documents link to each other by whole URLs.
  - {path: "*.json", replace_links: true}
  # These outlast an outage, even if the origin calls them private.
  - {path: "*.nupkg", content: file}
  - {path: "*.nuspec", content: file}
  - {path: "*.json", content: index}
