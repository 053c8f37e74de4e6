package node

import (
	"slices"
	"time"

	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// ownFilters returns the filters of the configuration. In place of one that lags, there is one that
// refuses all names that it covers, since clients need not look at /readyz.
func (n *Node) ownFilters() []registry.NamedFilter {
	lags := n.rollouts.Lags() // first, because a lag ends after the new version has taken over
	filters := n.plugins.Filters()
	for _, lag := range lags {
		managed := (*n.managed.Load())[lag.Plugin]
		switch i := slices.IndexFunc(filters, func(f registry.NamedFilter) bool { return f.Name == lag.Plugin }); {
		case managed.kind != guest.KindFilter:
		case web.Find(n.plugins.Handlers(), lag.Plugin) != nil: // see [Node.handlers]
		case i < 0: // It may turn out to be a handler, which needs no grant to guard a mirror.
			filters = slices.Concat([]registry.NamedFilter{refusing(managed.covers, lag.Reason)}, filters)
		case lag.Failed && !filters[i].FailClosed: // With on_failure: open, an answer matters more than its filter.
		default:
			filters = slices.Clone(filters)
			filters[i] = withinGrant(refusing(filters[i], lag.Reason), managed.may)
		}
	}
	return filters
}

// refusing returns a filter that fails for all that f covers.
func refusing(f registry.NamedFilter, why string) registry.NamedFilter {
	r := refusal(why)
	f.Filter, f.Rewriter, f.FailClosed = r, r, true
	f.NeverDenies, f.NeverDrops, f.FallsBack = false, false, false // The newer version may do more.
	return f
}

// withinGrant lets a filter refuse only what one with these permissions could change.
func withinGrant(f registry.NamedFilter, may []guest.May) registry.NamedFilter {
	f.NeverDenies = !slices.Contains(may, guest.MayDeny)
	if !slices.Contains(may, guest.MayRewrite) {
		f.Rewriter = nil
	}
	return f
}

// A refusal is a filter that always fails, and its error.
type refusal string

func (r refusal) Filter(registry.Attrs, *registry.Record, *registry.Selection) error { return r }

func (r refusal) Rewrite(registry.Attrs, *registry.Record, int, []byte) ([]byte, error) {
	return nil, r
}

func (r refusal) Error() string { return string(r) }

// Unwrap makes a list fail as a whole, since another node has all of it.
func (refusal) Unwrap() error { return registry.ErrUnsynced }

// lagTimeout is how long a starting node keeps its ports closed while a plugin lags. That
// usually ends within a round trip, and the first clients would be refused for nothing.
const lagTimeout = time.Second

func (n *Node) awaitPlugins() {
	for began := time.Now(); len(n.rollouts.Lags()) > 0 && time.Since(began) < lagTimeout; {
		time.Sleep(lagTimeout / 100)
	}
}
