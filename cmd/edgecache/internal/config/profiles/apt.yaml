# A repository of Debian packages.
# Advised for: */dists/* *.deb

# The packages are public, so clients share an entry although their headers differ, unless Vary names the header.
forward: ["*"]
# A build needs last year's lists and files as much as today's.
stale_if_error: 8760h
rules:
  # A package never changes, and neither does a list under its hash. All other lists are as fresh as the origin says.
  - {path: "*.deb", ttl: 8760h}
  - {path: "*/by-hash/*", ttl: 8760h}
  # These outlast an outage, even if the origin calls them private.
  - {path: "*/dists/*", content: file}
  - {path: "*/pool/*", content: file}
  - {path: "*.deb", content: file}
  - {path: "*Release", content: file}
  - {path: "*/Release.gpg", content: file}
  - {path: "*/Packages*", content: file}
