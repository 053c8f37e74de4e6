// Package cardversion keeps both cards of an agent that has one for A2A 0.3 and one for 1.0. The
// older is the record's own document, so a record with a single card has the same form.
package cardversion

import (
	"slices"
	"strings"

	"github.com/edgecache/edgecache/registry"
)

// A client states its version of the protocol in Header. Without it, the version is 0.3.
const (
	Header = "A2A-Version"
	Newer  = "1.0"
)

const label = "a2a-" + Newer

// Add adds the card for clients of 1.0 to an agent's record, as a further version.
func Add(rec, newer *registry.Record) {
	rec.Versions = append(rec.Versions, registry.Version{
		Version: label, Labels: []string{label}, Document: newer.Document, MediaType: newer.MediaType,
	})
	if len(rec.Versions) == 1 { // the card has no version, and a request for the latest must still find one
		rec.Versions[0].Labels = []string{label, registry.LabelLatest}
	}
}

// For returns which version has the card for this value of Header, or [registry.OwnDocument].
func For(rec *registry.Record, protocol string) int {
	if protocol != "" && !strings.HasPrefix(protocol, "0.") {
		for i := range rec.Versions {
			if slices.Contains(rec.Versions[i].Labels, label) {
				return i
			}
		}
	}
	return registry.OwnDocument
}
