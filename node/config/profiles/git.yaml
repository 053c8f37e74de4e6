# A git server with the smart protocol.
# Advised for: */info/refs */git-upload-pack

# A private repository has entries for each login.
credentials: private
# Gitea calls all responses private, and begins a session with each. git needs neither.
ignore_private: true
# git sends its locale. Git-Protocol stays in the cache key, because servers leave it out of Vary.
forward: [Accept-Language]
# A build needs last year's clone as much as today's.
stale_if_error: 8760h
# Uploads stream through, so the origin sets their limit.
max_upload: 1TiB
rules:
  # A clone asks for the branches and for the objects by POST.
  - {path: "*/git-upload-pack", cache_post: true}
  # A push changes both.
  - {path: "*/git-receive-pack", invalidate: [./info/refs, ./git-upload-pack]}
  # Git LFS asks by POST for the links to its files.
  - {path: "*/info/lfs/objects/batch", cache_post: true, replace_links: true}
  # The state before a push is served in an outage, until a client has read the new one.
  - {path: "*/git-receive-pack", content: history}
  # Its links may be signed.
  - {path: "*/info/lfs/objects/batch", content: none}
  # These outlast an outage, even if the origin says no-store.
  - {path: "*/info/refs", content: file}
  - {path: "*/git-upload-pack", content: file}
  - {path: "*/info/lfs/objects/*", content: file}
