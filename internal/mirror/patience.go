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
func MarkSlow(header http.Header, took time.Duration) {
	if patienceFactor*took > LeastPatience {
		header[tookKey] = []string{strconv.Itoa(int((took + time.Second - 1) / time.Second))}
	}
}

// Patience returns how long a client waits for the origin before it gets this copy.
func Patience(rec *registry.Record) time.Duration {
	text, _ := rec.Metadata.Get(tookKey)
	seconds, _ := strconv.ParseUint(text, 10, 16) // 0 or the greatest value if it is invalid
	return max(LeastPatience, patienceFactor*time.Duration(seconds)*time.Second)
}
