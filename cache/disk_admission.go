package cache

import (
	"hash/maphash"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// A full memory would soon evict an entry that is rarely asked for, and to admit it costs as much as
// to read it. So such an entry only answers its lookup, as if it had been evicted at once.

// A doorkeeper has hashes of the keys that were lately left on disk. Each new one overwrites another.
type doorkeeper struct {
	seed   maphash.Seed
	hashes []uint32
}

// A doorkeeper has a hash for so many bytes of memory. That is about one for every five entries.
const bytesPerHash = 32 << 10

// slotLocked returns the slot of a key, and the hash that stands for the key there.
func (dk *doorkeeper) slotLocked(k registry.Key, memory uint64) (*uint32, uint32) {
	if n := int(memory/bytesPerHash) + 1; len(dk.hashes) != n {
		*dk = doorkeeper{maphash.MakeSeed(), make([]uint32, n)}
	}
	hash := maphash.Comparable(dk.seed, k)
	return &dk.hashes[hash>>32*uint64(len(dk.hashes))>>32], uint32(hash)
}

// takesAnyFresh reports whether a fresh entry is the end of a lookup.
func takesAnyFresh(q *registry.Query) bool { return q.MaxAge < 0 && !q.Aside }

// staysOnDiskLocked reports whether n, which has come from there for one lookup, is left out of memory.
// Whatever the node may have to renew is admitted, and so is a body that may turn out to be lost.
func (d *disk) staysOnDiskLocked(u *upstream, n *entry) bool {
	if d.mem.hasRoom(n.size) {
		return false
	}
	mayBeRenewed := u.missesNews() || u.keeps(n.key.Name)
	hasBodyFile := u.can.Exact && mirror.BodyOf(n.rec).ID != ""
	if mayBeRenewed || hasBodyFile {
		return false
	}
	slot, hash := d.doorkeeper.slotLocked(n.key, d.mem.limit.Load())
	if *slot == hash {
		return false
	}
	*slot = hash
	var facts freshness.Facts
	u.readFacts(&facts, n, d.now())
	v := u.freshness.Evaluate(&facts)
	return v.State == freshness.Fresh && v.TTL > u.ahead(n.windows.Fresh) && !d.subs.Follows(n.key)
}

// admitLeft brings an entry into memory that a lookup has just left on disk. d may be nil.
func (d *disk) admitLeft(u *upstream, name string) {
	if d == nil {
		return
	}
	d.order.Lock()
	slot, hash := d.doorkeeper.slotLocked(registry.Key{Registry: u.Name, Name: name}, d.mem.limit.Load())
	left := *slot == hash
	d.order.Unlock()
	if left {
		d.lookup(d.ctx, u, name, false, d.now()+diskPatience)
	}
}
