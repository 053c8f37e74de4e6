package mirror

import (
	"net/http"
	"strconv"
	"time"

	"github.com/edgecache/edgecache/registry"
)

const (
	// LeastPatience is how long a client waits for the head of a response although there is a copy.
	// That leaves time for several requests within the 15 s after which pip and Docker give up.
	LeastPatience = 5 * time.Second
	// patienceFactor is how many times slower than before a URL may be.
	patienceFactor = 4
)

// MarkSlow notes in the header for [Options.NewRecord] how long the origin has taken, if that matters
// for [Patience]. In the record, the time outlasts a restart and reaches other nodes.
//
// confirmed is the record that a 304 has confirmed, or nil. Its own time stays, because the next
// whole response may be as slow as the last.
func MarkSlow(header http.Header, took time.Duration, confirmed *registry.Record) {
	key := tookKey
	if confirmed != nil {
		if before, ok := confirmed.Metadata.Get(tookKey); ok {
			header[tookKey] = []string{before}
		}
		key = took304Key
	}
	if patienceFactor*took > LeastPatience {
		header[key] = []string{strconv.Itoa(int((took + time.Second - 1) / time.Second))}
	}
}

// Patience returns how long a client waits for the origin before it gets this copy.
func Patience(rec *registry.Record) time.Duration {
	took := func(key string) time.Duration {
		text, _ := rec.Metadata.Get(key)
		seconds, _ := strconv.ParseUint(text, 10, 16) // 0 or the greatest value if it is invalid
		return time.Duration(seconds) * time.Second
	}
	return max(LeastPatience, patienceFactor*max(took(tookKey), took(took304Key)))
}
