package mirror

import (
	"maps"
	"net/http"
	"slices"

	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
)

// A record says from which origin it has come, and under which settings. Both outlast a change of the
// configuration that does not concern it.

// provenanceAt returns the provenance that the mirror would have with a first address.
func (o *Options) provenanceAt(address string) string {
	headers := http.Header{}
	outbound.Authorize(headers, o.Headers, "")
	provenance := outbound.Identity(address, headers, o.Token != "" || o.TokenFile != "", o.TLS.Cert != "")
	if s := o.Service; s != nil { // its tags, version and zone only choose among equal instances
		provenance = outbound.Identity(provenance, s.Registry, s.Name, s.Select.Port)
	}
	if o.Auth != nil {
		return o.Auth.Identity(provenance)
	}
	return provenance
}

// mostFormer bounds the servers that a [Lineage] remembers after they have left.
const mostFormer = 256

// A Lineage has the provenance of each server that an origin has had. An origin stays the same while each
// change of its list keeps or brings back one server. The zero value is that of a new mirror. Its JSON is on disk.
type Lineage struct {
	Present []string `json:"present"`
	Former  []string `json:"former,omitempty"` // the last to leave comes last
	// Previous are the servers of the origin before this one. An operator comes back to them after a mistake.
	Previous []string `json:"previous,omitempty"`
	// FirstLogin is [Logins.First].
	FirstLogin string `json:"first_login,omitempty"`
}

// Then returns the lineage after a change to these options.
func (l Lineage) Then(o *Options) (next Lineage) {
	next.FirstLogin = l.FirstLogin
	for _, server := range o.Servers() {
		next.Present = append(next.Present, o.provenanceAt(server))
	}
	isPresent := func(provenance string) bool { return slices.Contains(next.Present, provenance) }
	switch known := slices.Concat(l.Former, l.Present); {
	case slices.ContainsFunc(known, isPresent):
		next.Former, next.Previous = known, l.Previous
	case slices.ContainsFunc(l.Previous, isPresent):
		next.Former, next.Previous = slices.Clone(l.Previous), known
	default:
		next.Previous = known
	}
	next.Former = slices.DeleteFunc(next.Former, isPresent)
	next.Former = next.Former[max(len(next.Former)-mostFormer, 0):]
	return next
}

// Continues reports whether the origin is still the one that an earlier lineage had.
func (l Lineage) Continues(before Lineage) bool {
	return len(before.Present) == 0 || !slices.Contains(l.Previous, before.Present[0])
}

// Earlier returns the value for Options.Earlier.
func (l Lineage) Earlier() []string { return slices.Concat(l.Present[1:], l.Former) }

// Adopted returns a sealed record with the present provenance, if it has an earlier one of the same origin. So
// a node without this history can use it too. Any other record is returned as it is.
func (o *Options) Adopted(rec *registry.Record) *registry.Record {
	if from, _ := rec.Metadata.Get(fromKey); !slices.Contains(o.Earlier, from) {
		return rec
	}
	meta := maps.Collect(rec.Metadata.All())
	meta[fromKey] = o.Provenance
	adopted := rewritten(rec, meta, rec.Document)
	adopted.Seal(rec.Index)
	return adopted
}

// MarkSettings notes in the header for [Options.NewRecord] a digest of the settings that have shaped the response.
func MarkSettings(header http.Header, digest string) { header[underKey] = []string{digest} }

// MadeUnder reports whether a record is of this origin, has this digest from [MarkSettings], and has an [Audience]. It does not allocate.
func (o *Options) MadeUnder(rec *registry.Record, digest string) bool {
	from, _ := rec.Metadata.Get(fromKey)
	under, _ := rec.Metadata.Get(underKey)
	return from == o.Provenance && under == digest && AudienceOf(rec) != ""
}
