package consul

import (
	"context"
	"encoding/json"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
)

const (
	// An agent that has lost its data deregisters its services one after the
	// other. So the other services of the node are looked at twice, with this
	// pause between.
	vanishPause = 500 * time.Millisecond

	// If more nodes than this lose a service at once, nobody has deregistered
	// an instance, so the nodes are not asked.
	maxVanished = 8
)

// vanished handles the first answer without a service that was there before. If
// the service comes back within the pauses, it was never gone.
func (f *follower) vanished(ctx context.Context, a *answer) error {
	meant := a.rev.Order > f.known.Order && !(a.denies && f.s.token.Last() == "")
	var before string
	for look := 0; meant && look < 2; look++ {
		if err := retry.Sleep(ctx, vanishPause); err != nil {
			return err
		}
		b, rec, err := f.ask(ctx, false)
		switch {
		case err != nil && !nameOnly(err):
			return err
		case b.rev.Epoch != f.known.Epoch:
			return errReset
		case rec != nil || err != nil:
			return f.show(ctx, b, rec, err)
		}
		a = b
		rest := f.s.rest(ctx, f.nodes, f.past.order())
		meant = rest != "" && (look == 0 || rest == before)
		before = rest
	}
	return f.gone(ctx, a, meant)
}

// rest returns which services are left on nodes that lost one. It returns "" if
// something speaks against a deregistration of only that service: a node is
// gone, was registered again after the given index, or has no other services.
func (s *Source) rest(ctx context.Context, nodes []string, after uint64) string {
	if len(nodes) > maxVanished {
		return ""
	}
	var all []string
	for _, name := range nodes {
		a, err := s.ask(ctx, read{path: "/v1/catalog/node/" + url.PathEscape(name), watch: true})
		if err != nil {
			return "" // nobody can tell
		}
		var said struct {
			Node     struct{ ModifyIndex uint64 }
			Services map[string]struct{ Service string }
		}
		if json.Unmarshal(a.body, &said) != nil || said.Node.ModifyIndex > after {
			return ""
		}
		var ids []string
		for id, service := range said.Services {
			if service.Service != "consul" { // a server always registers this itself, even if it has lost everything else
				ids = append(ids, id)
			}
		}
		if len(ids) == 0 {
			return ""
		}
		slices.Sort(ids)
		all = append(append(all, name), ids...)
	}
	return strings.Join(all, "\n")
}

// nodeRest is how long a node stays suspect after it was registered again,
// because it may have lost its data.
const nodeRest = 30 * time.Second

// A history remembers an index that was the newest one some time ago.
type history struct {
	old, recent uint64
	since       time.Time // when recent was the newest
}

func (h *history) add(order uint64, now time.Time) {
	switch {
	case h.since.IsZero():
		*h = history{order, order, now}
	case now.Sub(h.since) >= nodeRest:
		*h = history{h.recent, order, now}
	}
}

// order returns an index that was the newest one at least nodeRest ago, or the
// first one.
func (h *history) order() uint64 { return h.old }
