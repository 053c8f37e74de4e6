package mirror

import (
	"net/http"
	"strconv"
	"strings"
	"time"

	"golang.org/x/net/http/httpguts"

	"github.com/edgecache/edgecache/registry"
)

// A Head is what a record says of its response, apart from the body. Nobody may
// change it.
type Head struct {
	Status    int // 0: the request must pass, and only Why is set
	Why       Reason
	Age       time.Duration // of the response when it came; clients get the sum of this and the entry's age
	Fields    Fields        // by canonical name; without Age, Content-Length and hop-by-hop headers
	ETag      string        // with its quotes; "": none
	Modified  time.Time     // Last-Modified, or else Date; zero: neither is valid
	Gzip      bool          // the body is packed with gzip, and with nothing else
	Packed    bool          // so it is, and the origin may have other bytes for a client without gzip
	Body      Body
	Bodiless  bool  // it answers a HEAD
	Length    int64 // of the body that such an answer announces; -1: unknown
	Audience  Audience
	Addressed bool      // it goes by address, and its request has named one
	Unkeyed   []string  // see [Options.SelectedBy]
	Selection Selection // of the request that has fetched it
}

// Head reads a record. It allocates, so keep the result with [registry.Record.Derive].
//
// After a change of the configuration the cache still serves older records while the
// origin fails. One that was fetched elsewhere, or with another credential of the
// node, counts as a marker. So does one that no response could have made, and a last copy whose rule has gone.
func (o *Options) Head(rec *registry.Record) *Head {
	h := o.head(rec) // this is inlined, so a caller that does not keep the pointer has the head on its stack
	return &h
}

// Serves reports whether a request can get a stored response under these options, however old it is.
func (o *Options) Serves(rec *registry.Record) bool {
	name := rec.Key.Name
	_, unnamed := o.ParseName(name)
	isAsked := IsPut(name) || unnamed == nil && !o.RuleOfName(name).Pass
	return isAsked && o.Head(o.Adopted(rec)).Status != 0
}

func (o *Options) head(rec *registry.Record) Head {
	h := Head{Status: Status(rec), Body: BodyOf(rec), Audience: AudienceOf(rec)}
	if why, marker := rec.Metadata.Get(whyKey); marker && h.Status == 0 {
		return Head{Why: Reason(why)}
	}
	from, _ := rec.Metadata.Get(fromKey)
	selection, usable := o.selectionIn(rec)
	unruled := IsLastCopy(rec) && o.ContentOfName(rec.Key.Name) == ContentNone
	if h.Status == 0 || from != o.Provenance || !usable || unruled {
		return Head{Why: ReasonForeign}
	}
	h.Selection, h.Fields = selection, make([]Field, 0, len(rec.Metadata))
	for name, lines := range rec.Metadata.All() {
		if name == ageKey {
			seconds, _ := strconv.ParseUint(lines, 10, 31) // 0 or the greatest value if it is invalid
			h.Age = time.Duration(seconds) * time.Second
		}
		if name == lengthKey {
			h.Length, _ = strconv.ParseInt(lines, 10, 64) // 0 if it is invalid
			h.Bodiless = true
		}
		if strings.HasPrefix(name, ":") {
			continue
		}
		for line := range strings.SplitSeq(lines, "\n") {
			if !isStored(name) || !httpguts.ValidHeaderFieldValue(line) {
				return Head{Why: ReasonForeign}
			}
			if name == "Vary" && strings.HasPrefix(line, addressesLine) {
				h.Addressed = true
				continue
			}
			h.Fields = append(h.Fields, Field{Name: name, Value: line})
		}
	}
	h.ETag, h.Gzip, h.Unkeyed = h.Get("Etag"), isGzip(h.Values("Content-Encoding")), o.SelectedBy(h.Values("Vary"), h.Audience)
	_, always := rec.Metadata.Get(gzipKey)
	h.Packed = h.Gzip && !always && (len(rec.Document) > 0 || h.Body.ID != "" || h.Bodiless)
	var said bool
	if h.Modified, said = ParseDate(h.Get("Last-Modified")); !said {
		h.Modified, _ = ParseDate(h.Get("Date"))
	}
	return h
}

func isStored(name string) bool {
	return httpguts.ValidHeaderFieldName(name) && name == http.CanonicalHeaderKey(name) && !IsHopByHop(name) &&
		name != "Age" && name != "Content-Length" && name != "Set-Cookie"
}

// Selected reports whether the response was made for the same harmless headers, as far as it varies by them.
func (h *Head) Selected(request Fields) bool { return SelectionOf(h.Unkeyed, request) == h.Selection }

// Get returns the first line of the header with this canonical name, or "".
func (h *Head) Get(name string) string { return h.Fields.Get(name) }

// Values returns the lines of the header with this canonical name, or nil.
func (h *Head) Values(name string) []string { return h.Fields.Values(name) }

// Header returns a copy of the fields.
func (h *Head) Header() http.Header { return h.Fields.Header() }

// VariesBy reports whether Vary names a header.
func (h *Head) VariesBy(name string) bool {
	return httpguts.HeaderValuesContainsToken(h.Values("Vary"), name)
}
