package server

import "net/http"

// asksWhetherOriginHas reports whether the request is a HEAD for a digest, which no fresh entry can answer. A digest proves
// the bytes, but not that the origin still has them. A client that pushes asks so for each layer, and uploads only the missing ones.
// The origin's own lifetime does not count either, since registries give blobs a year. Only the operator's does.
func (t *transaction) asksWhetherOriginHas() bool {
	r := &t.request
	if r.method != http.MethodHead || t.setup.DigestIn(r.target) == "" {
		return false
	}
	_, ruled := t.setup.Rule(r.target).TTLOf(http.StatusOK)
	return !ruled
}
