package registry

import "context"

// A ChangeLister is a Source that can tell with one call which of its names have changed,
// although it cannot watch them all. The engine asks about once a minute, on one member,
// and fetches those of the names that it keeps only for an outage.
//
// ListChanges returns the names whose records may have changed since the last call that
// succeeded. The first call returns none. The list is only a hint: no record counts as
// confirmed because the list lacks its name. So a source may put a change off until a
// later call, and makes no request while it has no reason to expect one.
type ChangeLister interface {
	ListChanges(ctx context.Context) ([]string, error)
}
