# A Maven repository.
# Advised for: *.pom *.jar *.pom.sha1 *.jar.sha1 */maven-metadata.xml

# Its clients send these, which name no user, so the origin's Vary decides. Any header that the node does not know stays in the cache key.
forward: [Accept*, Content-*, Date]
# A build needs last year's lists and files as much as today's.
stale_if_error: 8760h
# Uploads stream through, so the origin sets their limit.
max_upload: 1TiB
rules:
  # A snapshot changes under its name, so this rule keeps the others from it.
  - {path: "*-SNAPSHOT*"}
  # A released version is as fresh as the origin says, although Maven asks for each file with no-cache. Your ttl counts only if it says nothing.
  - {path: "*.jar", immutable: true, ttl: 0s, ignore_no_cache: true}
  - {path: "*.pom", immutable: true, ttl: 0s, ignore_no_cache: true}
  - {path: "*.jar.sha1", immutable: true, ttl: 0s, ignore_no_cache: true}
  - {path: "*.pom.sha1", immutable: true, ttl: 0s, ignore_no_cache: true}
  # These outlast an outage, even if the origin calls them private.
  - {path: "*/maven-metadata.xml*", content: file}
  - {path: "*/*/*/*.*", content: file}
