package coverage

import (
	"strings"

	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/mirror"
)

// A history knows what the reads of the last hour have in common. It has no part in the figure. It
// tells what was new about a read, and whether a setting would have given it the copy of an earlier one.
type history map[trait]firstSeen

// A trait is a part of a request, or a part together with the content of its response.
type trait struct {
	text   string
	digest uint64
}

type firstSeen struct {
	place  uint64 // how many reads of the last hour had come by then
	before bool   // the moment
}

// traits are those of one request. Any but the first may be zero.
type traits struct {
	same          trait // is equal for requests that share a copy, or would with the settings that they need
	url           trait // ignores the hashed headers and the credential
	path          trait // ignores the query too
	contentOfURL  trait // is equal if only those headers differ, and have not changed the response
	contentOfPath trait // likewise for the query
}

func traitsOf(r *traffic.Request) traits {
	d := r.Detail()
	t := traits{same: trait{"name " + r.Name, d.Variant}}
	if !r.URL {
		return t
	}
	url, variant, _ := strings.Cut(r.Name, "#")
	path, _, _ := strings.Cut(url, "?")
	if d.Needs != 0 {
		t.same.text = "needs " + url
	}
	t.url, t.path = trait{text: "url " + mirror.Spelling(r.Name)}, trait{text: "path " + path}
	if d.Content != 0 {
		t.contentOfURL, t.contentOfPath = trait{t.url.text, d.Content}, trait{"path " + path + "#" + variant, d.Content}
	}
	return t
}

func (h history) note(r *traffic.Request, place uint64, before bool) {
	t := traitsOf(r)
	for _, one := range []trait{t.same, t.url, t.path, t.contentOfURL, t.contentOfPath} {
		if _, known := h[one]; !known && one != (trait{}) {
			h[one] = firstSeen{place, before}
		}
	}
}

// recurs reports whether the last read of a key shares a trait with a read that lies a whole span
// earlier. The repeats within one job of a client do not count, even if the job straddles the moment.
func (o *Outage) recurs(k *Key, t trait) bool {
	first, known := o.history[t]
	return known && k.place >= first.place+o.span.reads
}
