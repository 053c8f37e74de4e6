package cache

import (
	"cmp"
	"encoding/binary"
	"hash/fnv"
	"time"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// A withdrawal becomes an invalidation only for a URL that has had content, because clients can invent others. But no
// search finds the copy of a leaf, that of a member which is away, or each of very many variants. So a member
// keeps a trace of all content that it has held, and a trace stands in for such copies until one invalidation ends it.

const (
	// tracesKey is the key under which the store keeps the traces, see listKey.
	tracesKey = "/traces"
	// tracesEvery is how often they are written.
	tracesEvery = 2 * time.Minute
	// A node keeps one trace for so many bytes of its memory, which takes about a thirtieth of that.
	memoryPerTrace = 512
	maxTraces      = 1 << 20
	// traceAge makes a trace older than any withdrawal.
	traceAge = 365 * 24 * time.Hour
)

// traces have the hashes of what [mirror.TraceOf] returns, and of the tags of credentials. The order lock protects them.
type traces struct {
	hashes  map[uint64]struct{}
	changed bool // since they were written
}

func traceHash(registryName, name string) uint64 {
	h := fnv.New64a() // it must be the same after a restart
	h.Write([]byte(registryName))
	h.Write([]byte{0})
	h.Write([]byte(name))
	return h.Sum64()
}

func (ms *mirrors) addTraceLocked(hash uint64) {
	t := &ms.traces
	if _, has := t.hashes[hash]; has {
		return
	}
	if len(t.hashes) >= min(int(ms.mem.limit.Load())/memoryPerTrace, maxTraces) {
		for other := range t.hashes { // a random one
			delete(t.hashes, other)
			break
		}
	}
	t.hashes[hash], t.changed = struct{}{}, true
}

// noteTraceLocked notes an entry that is about to get into memory.
func (ms *mirrors) noteTraceLocked(u *upstream, e *entry) {
	if u.heir != nil || e.rec == nil || e.mode() == registry.ModeHard {
		return
	}
	if name := mirror.TraceOf(e.rec); name != "" {
		ms.addTraceLocked(traceHash(u.Name, name))
	}
}

// notePurgeLocked follows an invalidation. A hard one ends the trace of its name or URL, and the note of its credential.
func (u *upstream) notePurgeLocked(s registry.Selector, m registry.Mode) {
	ms := u.mirror
	if ms == nil || m != registry.ModeHard {
		return
	}
	if s.Tag != "" {
		ms.forgetCredentialLocked(u.Name, s.Tag)
		return
	}
	ms.endTraceLocked(u.Name, cmp.Or(s.Key.Name, s.Prefix))
}

// endTraceLocked reports whether there was a trace.
func (ms *mirrors) endTraceLocked(registryName, name string) bool {
	hash := traceHash(registryName, name)
	_, had := ms.traces.hashes[hash]
	delete(ms.traces.hashes, hash)
	ms.traces.changed = ms.traces.changed || had
	return had
}

// standIn returns a record for the copies of a request that may exist although no search finds them, or nil.
func (ms *mirrors) standIn(u *upstream, name string) *registry.Record {
	trace := mirror.TraceName(name)
	ms.order.Lock()
	_, has := ms.traces.hashes[traceHash(u.Name, trace)]
	ms.order.Unlock()
	if !has {
		return nil
	}
	return u.naming().StandIn(registry.Key{Registry: u.Name, Name: trace})
}

// keepTraces reads the traces from before the restart. Then it writes them now and then, and when the disk closes.
func (ms *mirrors) keepTraces() {
	d := ms.disk
	kept, _ := d.store.Identity(tracesKey) // a store that fails has none
	ms.order.Lock()
	changed := ms.traces.changed
	for data := []byte(kept); len(data) >= 8; data = data[8:] {
		ms.addTraceLocked(binary.BigEndian.Uint64(data))
	}
	ms.traces.changed = changed
	ms.order.Unlock()
	tick := time.NewTicker(tracesEvery)
	defer tick.Stop()
	for closing := false; !closing; {
		select {
		case <-tick.C:
		case <-d.quit:
			closing = true
		}
		if data, changed := ms.encodeTraces(); changed {
			if err := d.store.SetIdentity(tracesKey, string(data)); err != nil {
				d.warn("traces of responses not written to disk", err)
			}
		}
	}
}

func (ms *mirrors) encodeTraces() (data []byte, changed bool) {
	ms.order.Lock()
	defer ms.order.Unlock()
	if changed, ms.traces.changed = ms.traces.changed, false; changed {
		data = make([]byte, 0, 8*len(ms.traces.hashes))
		for hash := range ms.traces.hashes {
			data = binary.BigEndian.AppendUint64(data, hash)
		}
	}
	return data, changed
}
