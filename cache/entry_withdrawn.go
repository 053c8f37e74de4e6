package cache

import (
	"errors"

	"github.com/edgecache/edgecache/registry"
)

// errNotStored takes the place of the failure in an entry whose last answer the
// registry forbade to keep. Like a failure, such an entry is never served, and
// goes neither to the disk nor to peers. No fetch has failed, so none is held up.
var errNotStored = &registry.UpstreamError{Err: errors.New("the registry allows no cache to keep its answer"), Harmless: true}

// passed is what stays of such an answer.
type passed struct {
	hash uint64           // of its content, so that the index changes only with that
	have *registry.Record // if it only confirmed a record: that one, for the next conditional request
}

// passes reports whether this node must not keep a record.
func (u *upstream) passes(rec *registry.Record) bool {
	return rec.Wishes.NoStore && u.Overrides.TTL == nil
}

// confirmable returns the record that the registry may be asked to confirm, or
// nil.
func (e *entry) confirmable() *registry.Record {
	if e.passed != nil {
		return e.passed.have
	}
	return e.rec
}

// passLocked handles n, an answer that must not be stored. What was known of the
// name before is outdated by it, here, on disk and on the other nodes. An entry
// without a record stays, so that followers hear of further changes.
func (es *entries) passLocked(u *upstream, held, n *entry, r *reply) {
	n.flags.Or(passing)
	had := held != nil && held.rec != nil
	if r.copied || had && held.confirmedAt() > n.confirmed {
		return
	}
	left := &entry{key: n.key, index: n.index, asOf: n.asOf, size: charge(n.key, nil), windows: n.windows, confirmed: n.confirmed, by: n.by,
		doubts: &doubts{failure: errNotStored, passed: &passed{hash: n.rec.Hash()}, searched: had || r.searched}}
	left.takeUse(n)
	if r.unchanged {
		left.passed.have, left.size = n.rec.WithIndex(n.index), n.size
		left.passed.have.Wishes.NoStore = false // the next answer says whether that still holds
	}
	if had && !u.reshaped(held) && es.modeOfLocked(held) < registry.ModeHard {
		left.asOf = es.tell(n.key, n.rec.Tags, n.asOf, registry.ModeHard)
	}
	if had && es.disk != nil {
		es.disk.outdateLocked(n.key, held.rec, n.index)
	}
	es.mem.putLocked(held, left)
	if held != nil && held.index != n.index {
		es.subs.Notify(n.key)
	}
	if had {
		es.notices.changed(n.key, 0)
	}
}

// withdrawLocked has the other nodes told that the registry has withdrawn what
// they may hold of a key. It returns the position of the answer that said so.
func (ws *watches) withdrawLocked(key registry.Key, tags []string, asOf registry.Position, m registry.Mode) registry.Position {
	if ws.opts.Cluster == nil {
		return asOf
	}
	asOf = ws.takeChangeLocked(key, tags, registry.Revision{}, asOf)
	ws.peers.noteModeLocked(m)
	return asOf
}
