package server

import (
	"net/http"

	"github.com/edgecache/edgecache/internal/netio/outbound"
)

// heedRevocation ends the entries of a credential that the origin has refused past the cache. The cache sees to its own fetches.
func (t *transaction) heedRevocation(resp *outbound.Reply) {
	if resp.StatusCode != http.StatusUnauthorized || !t.setup.Revokes(t.request.target, resp.StatusCode, resp.Response().Header) {
		return
	}
	if tag := t.setup.CredentialTag(t.request.fields); tag != "" {
		t.setup.cache.Revoke(t.setup.Name, tag)
	}
}
