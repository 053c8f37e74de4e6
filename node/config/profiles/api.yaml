# An HTTP API whose clients log in, or for which the node does.

# Each credential has its own entries, on all nodes.
credentials: private
# A response belongs to the credential that has fetched it, so it is stored even if it is private. That
# still holds if you choose another value of credentials.
store_private: true
# These tell no tenant, so the origin's Vary decides. Any header that the node does not know stays in the cache key.
forward: [Accept-Charset, Accept-Language, Content-Language, Content-Type, Date, X-Requested-With]
# Uploads stream through, so the origin sets their limit.
max_upload: 1TiB
rules:
  # Clients follow the URLs in bodies, as that of the next page, and would take their token past the mirror.
  # HTML and YAML keep their links, because an API mostly serves them as files, whose bytes must stay.
  - {path: "*", replace_links: true, only_json: true}
