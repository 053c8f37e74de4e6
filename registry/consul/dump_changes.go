package consul

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/registry"
)

const (
	// Consul may spend one part in changesShare of its time on the dumps of ListChanges. That
	// leaves as much for the reads of the services that they name, within one percent.
	changesShare = 200
	// longestChangesPause bounds the pause after a failure, whose time may have been an outage and no work.
	longestChangesPause = 15 * time.Minute
)

// A comparison is what ListChanges remembers of its last dump.
type comparison struct {
	digests map[string]uint64 // nil: there has been none
	rev     registry.Revision // a list of names up to this revision gives no reason for another dump
	stirred bool              // the catalog was changing
	next    time.Time         // no dump is asked for before
	took    time.Duration     // how long the last request has taken
}

// work notes how long a request has taken, and returns how much of that counts as Consul's work.
// A single slow answer may be a stall on either side, as when the node loads all names at its start.
func (c *comparison) work(took time.Duration) time.Duration {
	lesser := min(took, c.took)
	c.took = took
	return lesser
}

// outdatedBy reports whether a list of names shows that the catalog has changed since.
func (c *comparison) outdatedBy(l *listing) bool {
	return l.rev.Epoch != c.rev.Epoch || l.rev.Order > c.rev.Order
}

// ListChanges implements [registry.ChangeLister]. It compares [dumpPath] with the last one.
//
// The index of the list of names moves with every registration, so a catalog at rest costs
// no request. It does not move with a check. But the checks of a new instance pass soon after
// its registration, so the dump is read until one shows nothing new.
func (s *Source) ListChanges(ctx context.Context) ([]string, error) {
	if err := s.comparing.acquire(ctx); err != nil {
		return nil, s.busy(err)
	}
	defer s.comparing.release()
	last, l := &s.compared, s.listing.Load()
	first := last.next.IsZero()
	moved := l != nil && last.outdatedBy(l)
	due := first || moved || last.stirred
	if !due || time.Now().Before(last.next) {
		return nil, nil
	}

	began := time.Now()
	rev, digests, size, err := s.readDigests(ctx)
	work := last.work(time.Since(began))
	if err != nil {
		last.next = began.Add(min(changesShare*work, longestChangesPause))
		if l != nil && lasting(err) { // only a further change is worth another try
			last.rev, last.stirred = l.rev, false
		}
		return nil, err
	}

	var changed []string
	if l != nil && last.digests != nil {
		for _, name := range l.names {
			if key := strings.ToLower(name); digests[key] != last.digests[key] {
				changed = append(changed, name)
			}
		}
	}
	last.digests, last.rev, last.stirred = digests, rev, len(changed) > 0
	last.next = began.Add(changesShare * max(work, sendingTime(size)))
	return changed, nil
}

// readDigests reads the dump. Its digests leave out the output of checks, which may change all the time.
func (s *Source) readDigests(ctx context.Context) (rev registry.Revision, digests map[string]uint64, size int64, _ error) {
	var unreadable error
	scan := func(body io.Reader) { digests, size, unreadable = s.options.digestDump(body, (*checkState).statusHash) }
	a, err := s.ask(ctx, read{path: dumpPath, timeout: dumpTimeout, scan: scan})
	switch {
	case err != nil:
		return rev, nil, 0, err
	case unreadable != nil:
		return rev, nil, 0, s.unreadable(unreadable)
	}
	return a.rev, digests, size, nil
}

// lasting reports whether a server has answered, and would give the same useless answer again.
func lasting(err error) bool {
	up, ok := errors.AsType[*registry.UpstreamError](err)
	if !ok || up.Status == http.StatusTooManyRequests {
		return false
	}
	refused := up.Status > 0 && up.Status < http.StatusInternalServerError
	return refused || fault.CauseOf(err) == fault.TooLarge
}
