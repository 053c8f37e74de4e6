# A git server with the smart protocol.
# Advised for: */info/refs */git-upload-pack

# A private repository has copies for each login.
credentials: private
# git sends its locale. Git-Protocol stays in the cache key, because servers leave it out of Vary.
forward: [Accept-Language]
# A build needs last year's clone as much as today's.
stale_if_error: 8760h
rules:
  # A clone asks for the branches and for the objects by POST. A push goes to git-receive-pack.
  - {path: "*/git-upload-pack", cache_post: true}
