package cache

import (
	"net/http"

	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/registry"
)

// A list leads to files, as the branches of git do to a pack, and the cache gets those files only from a
// client that has read the list. If the origin answers after the client has left with the copy, the new list
// may name files that nobody has fetched. Without a TTL it would spare the origin no call either, and only make
// the clients of the next outage fail. So the copy stays until a client takes its successor.

// isUnreadList reports whether a reply is content without a TTL that may be a list, and whose client has left.
func (ms *mirrors) isUnreadList(f *flight, r *reply) bool {
	fetched := r.firsthand && r.rec != nil && f.client != nil && f.client.Purpose == mirror.ToAnswer
	if !fetched || r.rec.Wishes.TTL != 0 || mirror.Status(r.rec) != http.StatusOK {
		return false
	}
	rules, ok := f.up.rules().(interface{ MayBeList(name string) bool })
	if !ok || !rules.MayBeList(f.key.Name) {
		return false
	}
	ms.order.Lock()
	defer ms.order.Unlock()
	return f.waiters == 0
}

// outranksUnreadLocked reports whether held, which may be nil, is another list that only an outage would serve.
func (ms *mirrors) outranksUnreadLocked(u *upstream, held *entry, unread *registry.Record) bool {
	onlyForOutage := held.record() != nil && held.windows.Fresh == 0 && ms.heldAnswerLocked(u, held).Usable
	return onlyForOutage && mirror.Status(held.rec) == http.StatusOK && !mirror.SameVersion(held.rec, unread)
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
