package mirror

import (
	"net/http"

	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
)

// Logins tell which responses the node's present login has fetched. Another login may have had wider rights, so
// its responses are not served, not even in an outage, until the origin has confirmed them. Leaves learn the JSON.
type Logins struct {
	Present string `json:",omitempty"` // a [LoginDigest]; "": the node has no login, or its parent does not tell
	First   string `json:",omitempty"` // the login of the records without a mark, which are from before 0.9
}

// loginDigits only have to tell a few logins apart, and are of little use for guessing a secret.
const loginDigits = 12

// LoginDigest returns a digest of the texts by which the origin knows the node. A renewed JWT has the digest of the one before.
func LoginDigest(texts ...string) string {
	lasting := make([]string, len(texts))
	for i, text := range texts {
		lasting[i] = userOf(text)
	}
	return outbound.Identity(lasting)[:loginDigits]
}

// Mark notes in the header for [Options.NewRecord] that the present login has fetched the response.
func (l Logins) Mark(header http.Header) {
	if l.Present != "" {
		header[loginKey] = []string{l.Present}
	}
}

// Disowns reports whether another login has fetched a response. It does not allocate.
func (l Logins) Disowns(rec *registry.Record) bool {
	if l.Present == "" {
		return false
	}
	login, marked := rec.Metadata.Get(loginKey)
	if !marked {
		return l.First != l.Present && Status(rec) != 0 && !IsPut(rec.Key.Name)
	}
	return login != l.Present
}
