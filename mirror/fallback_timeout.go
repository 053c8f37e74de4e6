package mirror

import (
	"maps"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/base/silence"
	"github.com/edgecache/edgecache/registry"
)

const (
	// LeastFallbackTimeout is how long a client waits for the head of a response although there is a copy.
	// That leaves time for several requests within the 15 s after which pip and Docker give up.
	LeastFallbackTimeout = silence.DefaultTimeout
	// slowdownFactor is how many times slower than before a URL may be.
	slowdownFactor = 4
	// firstAtMost bounds the time of a first fetch, so that its copy comes within those 15 s.
	firstAtMost = 3 * time.Second
)

// MarkSlow notes in the header for [Options.NewRecord] how long the origin has taken, if that matters
// for [FallbackTimeout]. In the record, the time outlasts a restart and reaches other nodes.
//
// held is the former record, or nil. If a 304 has confirmed it, its own time stays, because the next
// whole response may be as slow as the last. A fetch that has hung through an outage says nothing about
// its URL, so the time begins low, and at most doubles with each fetch.
func MarkSlow(header http.Header, took time.Duration, held *registry.Record, confirmed bool) {
	key := tookKey
	if held == nil {
		took = min(took, firstAtMost)
	} else {
		took = min(took, 2*max(UsualDuration(held), time.Second))
	}
	if confirmed {
		if before, ok := held.Metadata.Get(tookKey); ok {
			header[tookKey] = []string{before}
		}
		key = took304Key
	}
	if slowdownFactor*took > LeastFallbackTimeout {
		header[key] = []string{strconv.Itoa(int((took + time.Second - 1) / time.Second))}
	}
}

// FallbackTimeout returns how long a client waits for the origin before it gets this copy.
func FallbackTimeout(rec *registry.Record) time.Duration {
	return max(LeastFallbackTimeout, slowdownFactor*UsualDuration(rec))
}

// UsualDuration returns how long the origin takes for the URL of a copy, or 0 if that is not slow.
func UsualDuration(rec *registry.Record) time.Duration {
	took := func(key string) time.Duration {
		text, _ := rec.Metadata.Get(key)
		seconds, _ := strconv.ParseUint(text, 10, 16) // 0 or the greatest value if it is invalid
		return time.Duration(seconds) * time.Second
	}
	return max(took(tookKey), took(took304Key))
}

// AsSlowAs returns a sealed record with the duration of a later response, if that has taken longer.
func AsSlowAs(rec, later *registry.Record) *registry.Record {
	took := UsualDuration(later)
	if took <= UsualDuration(rec) {
		return rec
	}
	meta := maps.Collect(rec.Metadata.All())
	meta[tookKey] = strconv.Itoa(int(took / time.Second))
	slower := rewritten(rec, meta, rec.Document)
	slower.Seal(rec.Index)
	return slower
}

// silenceLine is the first line of relayed headers whose sender finds the origin silent. A node that does not
// know it takes it for the provenance, which a later line replaces.
const silenceLine = ":silent\n"

// WithSilence adds to the result of [Relayed] that the origin has been silent for [LeastFallbackTimeout].
func WithSilence(relayed string) string {
	if relayed == "" { // the line alone would make a ticket
		return ""
	}
	return silenceLine + relayed
}

// TellsOfSilence reports whether relayed is a result of [WithSilence].
func TellsOfSilence(relayed string) bool { return strings.HasPrefix(relayed, silenceLine) }
