# A Maven repository.
# Advised for: *.pom *.jar *.pom.sha1 *.jar.sha1 */maven-metadata.xml

# The packages are public, so clients share an entry although their headers differ, unless Vary names the header.
forward: ["*"]
# A build needs last year's lists and files as much as today's.
stale_if_error: 8760h
# Uploads stream through, so the origin sets their limit.
max_upload: 1TiB
rules:
  # A snapshot changes under its name, so this rule keeps the others from it.
  - {path: "*-SNAPSHOT*"}
  # A released version never changes, although Maven asks for each file with no-cache. It also asks without its login first.
  - {path: "*.jar", ttl: 8760h, ignore_no_cache: true, status_ttl: {401: 5m}}
  - {path: "*.pom", ttl: 8760h, ignore_no_cache: true, status_ttl: {401: 5m}}
  - {path: "*.jar.sha1", ttl: 8760h, ignore_no_cache: true}
  - {path: "*.pom.sha1", ttl: 8760h, ignore_no_cache: true}
  # These outlast an outage, even if the origin calls them private.
  - {path: "*/maven-metadata.xml*", content: file}
  - {path: "*/*/*/*.*", content: file}
