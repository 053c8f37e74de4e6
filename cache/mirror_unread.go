package cache

import (
	"net/http"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/variant"
	"github.com/edgecache/edgecache/registry"
)

// A list leads to files, as the branches of git do to a pack, and the cache gets those files only from a
// client that has read the list. If the origin answers after the client has left with the copy, the new list
// may name files that nobody has fetched. Without a TTL it would spare the origin no call either, and only make
// the clients of the next outage fail. So the copy stays until a client takes its successor.
// That cannot hold under stale-while-revalidate, where no client ever waits for the successor.

// lostItsReader reports whether a flight fetches what may be a list, for a client that has left.
func (fs *fills) lostItsReader(f *flight) bool {
	if f.client == nil || f.client.Purpose != mirror.ToAnswer {
		return false
	}
	rules, ok := f.up.rules().(interface{ MayBeList(name string) bool })
	if !ok || !rules.MayBeList(f.key.Name) {
		return false
	}
	fs.order.Lock()
	defer fs.order.Unlock()
	held := fs.mem.peek(f.key)
	servedMeanwhile := held != nil && fs.evaluateLocked(f.up, held, fs.now()).State == freshness.Stale
	return f.waiters == 0 && !servedMeanwhile
}

// bringsUnreadList reports whether the reply of such a flight is a response without a TTL.
func (fs *fills) bringsUnreadList(f *flight, r *reply) bool {
	neverFresh := r.firsthand && r.rec != nil && r.rec.Wishes.TTL == 0
	return neverFresh && mirror.Status(r.rec) == http.StatusOK && fs.lostItsReader(f)
}

// wouldGoUnread reports whether no peer must fetch for a flight any more. The peer would take this node for a reader.
func (fs *fills) wouldGoUnread(f *flight) bool {
	return !fs.mem.peek(f.key).reusable() && fs.lostItsReader(f)
}

// outranksUnreadLocked reports whether held, which may be nil, is another list that only an outage would serve.
func (ms *mirrors) outranksUnreadLocked(u *upstream, held *entry, unread *registry.Record) bool {
	if held.record() == nil || !ms.heldAnswerLocked(u, held).Usable || mirror.SameVersion(held.rec, unread) {
		return false
	}
	return variant.Apply(variant.Unread, variant.Held{Kind: mirror.KindOf(held.rec), OnlyInOutage: held.windows.Fresh == 0}) == variant.Prevail
}

// keepReadListLocked keeps held with its age. It learns how slow the URL is, or no client would ever wait
// long enough for the successor.
func (ms *mirrors) keepReadListLocked(held *entry, unread *registry.Record) outcome {
	out := outcome{entry: held, result: "kept", fwdStatus: http.StatusOK}
	if slower := mirror.AsSlowAs(held.rec, unread); slower != held.rec {
		out.entry = held.clone()
		out.entry.rec, out.entry.size = slower, charge(held.key, slower)
		ms.entries.replaceLocked(held, out.entry)
	}
	return out
}
