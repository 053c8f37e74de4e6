package node

import (
	"strings"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/node/config"
)

// edits notices that the configuration file, or the file of a secret, differs from what the node runs. The node compares
// the texts itself, because a digest in the status would let a reader test guesses of a secret.
type edits struct {
	applied atomic.Pointer[[]byte]        // the text of the file that is in force; nil: unknown
	config  atomic.Pointer[config.Config] // likewise
	overdue atomic.Int32                  // comparisons that nobody waits for any more
}

// compareWithin keeps a file on a mount that hangs from holding up the status.
const compareWithin = time.Second

// need returns what would apply the edits, or "". compare is [config.Source.Needs].
func (e *edits) need(compare func(applied []byte) string) string {
	text := e.applied.Load()
	if text == nil {
		return ""
	}
	return e.within(func() string { return compare(*text) })
}

// outdatedSecrets returns the keys of the configuration whose files have other secrets by now, or "".
func (e *edits) outdatedSecrets() string {
	cfg := e.config.Load()
	if cfg == nil || !cfg.HasSecretFiles() {
		return ""
	}
	return e.within(func() string { return strings.Join(cfg.OutdatedSecrets(), ", ") })
}

// within returns the result of a comparison, or "" if that takes too long.
func (e *edits) within(compare func() string) string {
	if e.overdue.Load() > 0 {
		return ""
	}
	result := make(chan string, 1)
	go func() { result <- compare() }()
	select {
	case need := <-result:
		return need
	case <-time.After(compareWithin):
	}
	e.overdue.Add(1)
	go func() {
		<-result
		e.overdue.Add(-1)
	}()
	return ""
}
