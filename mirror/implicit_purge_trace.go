package mirror

import (
	"net/http"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/netio/headers"
	"github.com/edgecache/edgecache/registry"
)

// standInKey marks the record of [Options.StandIn].
const standInKey = ":standin"

// ofNoTenant are the headers by which a response may vary without being that of one tenant.
var ofNoTenant = []string{"Accept", "Accept-Encoding", "Accept-Language", "Authorization", "Cookie", "Origin", "User-Agent"}

// TraceName returns the name that the variants of a request have in common. That is the prefix of their URL, unless
// the name has a header that may say who asks.
func TraceName(name string) string {
	target, pairs, _ := strings.Cut(name, "#")
	for pair := range strings.SplitSeq(pairs, "&") {
		if pair != "" && pair != headPair && !strings.HasPrefix(pair, "Accept") && !strings.HasPrefix(pair, selectionKey+"=") {
			return name
		}
	}
	return name[:min(len(target)+len("#"), len(name))]
}

// TraceOf returns the [TraceName] of content that an outage may serve. It returns "" for any other record, and if a refusal under that name may be for another tenant.
func TraceOf(rec *registry.Record) string {
	if Status(rec) != http.StatusOK || IsPut(rec.Key.Name) || AudienceOf(rec) == ForRevalidation {
		return ""
	}
	vary, _ := rec.Metadata.Get("Vary")
	for line := range strings.SplitSeq(vary, "\n") {
		for header := range headers.Members(line) {
			if !slices.ContainsFunc(ofNoTenant, func(known string) bool { return strings.EqualFold(known, header) }) {
				return ""
			}
		}
	}
	return TraceName(rec.Key.Name)
}

// StandIn returns a record that an implicit purge judges in place of the content with a [TraceName]. Nobody stores or serves it.
func (o *Options) StandIn(key registry.Key) *registry.Record {
	rec := o.NewRecord(key.Name, http.StatusOK, http.Header{standInKey: {"trace"}}, nil, 0)
	rec.Key, rec.Kind = key, registry.KindResponse
	rec.Seal(1)
	return rec
}

// IsStandIn reports whether a record, which may be nil, is from [Options.StandIn].
func IsStandIn(rec *registry.Record) bool {
	if rec == nil {
		return false
	}
	_, marked := rec.Metadata.Get(standInKey)
	return marked
}
