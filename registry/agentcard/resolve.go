package agentcard

import (
	"encoding/json"
	"net/url"
	"regexp"
	"strings"

	"github.com/edgecache/edgecache/registry"
)

// RecordAt is [Record] for a card that was read at a URL. It resolves the relative
// URLs of interfaces against that URL. It does so in the document too, because a
// client would resolve them against the cache. Only a signed card keeps its bytes.
func RecordAt(name string, card []byte, at *url.URL) (*registry.Record, error) {
	rec, err := Record(name, resolved(card, at))
	if err != nil {
		return nil, err
	}
	if _, signed := rec.Metadata.Get(Signed); signed {
		rec.Document = card
		for i := range rec.Versions {
			rec.Versions[i].Document = card
		}
	}
	return rec, nil
}

// urlMember matches a member "url" whose value is a text.
var urlMember = regexp.MustCompile(`("url"\s*:\s*)("(?:[^"\\]|\\.)*")`)

// resolved returns the card with absolute URLs of interfaces, and all other bytes
// as they are.
func resolved(card []byte, at *url.URL) []byte {
	c := object{dataErrors: new([]registry.DataError)}
	if json.Unmarshal(card, &c.members) != nil {
		return card
	}
	absolute := map[string][]byte{} // by the JSON of the relative URL
	for _, i := range c.interfaces() {
		if ref, err := url.Parse(i.url); err == nil && i.protocol() != "grpc" && isRelative(ref) {
			u := at.ResolveReference(ref)
			u.User = nil
			absolute[string(i.in.members["url"])], _ = json.Marshal(u.String()) // a text always has a form in JSON
		}
	}
	if len(absolute) == 0 {
		return card
	}
	return urlMember.ReplaceAllFunc(card, func(member []byte) []byte {
		part := urlMember.FindSubmatch(member)
		if to := absolute[string(part[2])]; to != nil {
			return append(append([]byte{}, part[1]...), to...)
		}
		return member
	})
}

// isRelative reports whether a URL is a path. One that begins with something like
// example.com rather lacks its scheme.
func isRelative(ref *url.URL) bool {
	first, _, _ := strings.Cut(ref.Path, "/")
	return ref.Scheme == "" && ref.Host == "" && ref.Path != "" && !strings.Contains(strings.Trim(first, "."), ".")
}
