package cache

import (
	"hash/maphash"
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/registry"
)

// The disk cannot say whether its copy of a key is the newest that this node has
// seen, because writes may be dropped. Nor does it have the entry's age on the
// monotonic clock. A receipt says both, and outlives the entry in memory. So an
// evicted entry can come back as it would be if it had stayed.
//
// Whatever is done to the entries in memory must therefore reach the evicted ones:
//
//   - Each entry that is stored replaces the receipt of its key.
//   - Invalidations raise generations, with which the entry is compared.
//   - News of a name that is ignored because memory lacks the name drops its receipt.
//   - A walk over the entries of a registry begins with voidReceiptsLocked.
//
// Watches end with the eviction of their entry, or pass over names that are not
// held, and an invalidation finds the other spellings of a name only in memory. So
// the entries of such registries never come back fresh.

// A receipt describes the last entry that memory held of a key.
type receipt struct {
	digest    uint64 // see receipts.digest
	confirmed time.Duration
	ttl       time.Duration // 0: something spoke against the entry
}

const (
	receiptBytes = 56 // in a map, on average
	receiptsPart = 8  // receipts take at most this part of the memory
)

// receipts are kept by the hash of their key. If two keys have the same hash, one
// loses its receipt. The order lock protects them.
type receipts struct {
	seed  maphash.Seed
	byKey map[uint64]receipt // nil: there is no disk
}

// digest identifies the record of an entry, and the position of its fetch.
func (rs *receipts) digest(rec *registry.Record, asOf registry.Position) uint64 {
	return maphash.Comparable(rs.seed, struct {
		index, content uint64
		asOf           registry.Position
		wishes         registry.Freshness
		revision       registry.Revision
	}{rec.Index, rec.Hash(), asOf, rec.Wishes, rec.Revision})
}

// noteReceiptLocked replaces the receipt of a key by that of e. A cache that has
// never evicted anything spends no memory on receipts.
func (m *memory) noteReceiptLocked(e *entry) {
	rs := &m.receipts
	if rs.byKey == nil || m.forgotten.Load() == 0 {
		return
	}
	if e.rec == nil {
		m.dropReceiptLocked(e.key)
		return
	}
	r := receipt{digest: rs.digest(e.rec, e.asOf), confirmed: e.confirmed}
	if e.staleReasons == &noReasons && e.mode() == registry.ModeNone && e.flags.Load()&unfollowed == 0 {
		r.ttl = e.windows.Fresh
	}
	before := len(rs.byKey)
	rs.byKey[maphash.Comparable(rs.seed, e.key)] = r
	if uint64(len(rs.byKey)) > m.limit.Load()/receiptsPart/receiptBytes {
		for arbitrary := range rs.byKey {
			delete(rs.byKey, arbitrary)
			break
		}
	}
	m.chargeReceiptsLocked(before)
}

func (m *memory) dropReceiptLocked(k registry.Key) {
	rs := &m.receipts
	if before := len(rs.byKey); before > 0 {
		delete(rs.byKey, maphash.Comparable(rs.seed, k))
		m.chargeReceiptsLocked(before)
	}
}

// resetReceiptsLocked drops all receipts, and gives their memory back.
func (m *memory) resetReceiptsLocked() {
	before := len(m.receipts.byKey)
	m.receipts = receipts{maphash.MakeSeed(), map[uint64]receipt{}}
	m.chargeReceiptsLocked(before)
}

// chargeReceiptsLocked counts the receipts, of which there were so many before.
func (m *memory) chargeReceiptsLocked(before int) {
	m.extras.charged.Add(int64(len(m.receipts.byKey)-before) * receiptBytes)
}

// receiptLocked returns the receipt of a key, if that is about this record and
// this position.
func (m *memory) receiptLocked(k registry.Key, rec *registry.Record, asOf registry.Position) (r receipt, ok bool) {
	rs := &m.receipts
	if r, ok = rs.byKey[maphash.Comparable(rs.seed, k)]; !ok || r.digest != rs.digest(rec, asOf) {
		return receipt{}, false
	}
	return r, true
}

// voidReceiptsLocked sees to it that nothing which was fetched from a registry so
// far comes back fresh after an eviction.
func (c *core) voidReceiptsLocked(u *upstream) { u.receiptsFrom = c.gens.Next() }

// redeemLocked makes n, which comes from disk and is unpublished, as fresh as its
// receipt says. It reports whether n is fresh then.
func (c *core) redeemLocked(u *upstream, n *entry, r receipt) bool {
	mayMissNews := u.watched() || u.can.FoldCase || n.asOf < u.receiptsFrom
	invalidated := max(n.mode(), c.gens.WorstModeSince(n.key, n.rec.Tags, n.asOf)) > registry.ModeNone
	if mayMissNews || invalidated || n.staleReasons != &fromDisk {
		return false
	}
	if r.ttl == 0 || c.now()-r.confirmed >= r.ttl {
		return false
	}
	n.staleReasons, n.confirmed = &noReasons, r.confirmed
	if n.windows.Fresh != r.ttl { // a parent or another cache in between had set it
		n.relay = freshness.Restore(n.windows, r.ttl, u.heir != nil)
		u.setWindows(n)
	}
	return true
}
