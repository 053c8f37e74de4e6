package cache

import (
	"sync"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/bodies"
	"github.com/edgecache/edgecache/registry"
)

// Both ends of an offer look up their own copy of the response. A rebalance does that for all that a disk has,
// so the entries of one call are read together, and a document is hashed once.

// storedEntries are what the disk had a moment ago. The entry of a key that it lacked is nil.
type storedEntries map[registry.Key]*registry.Stored

// readAll reads keys from the disk, and waits without limit. After an error the result has no keys.
func (rp *replicator) readAll(keys []registry.Key) storedEntries {
	if len(keys) == 0 {
		return nil
	}
	list, err := rp.disk.store.GetAll(keys)
	if err != nil {
		rp.disk.warn("entries not read from disk", err)
		return nil
	}
	read := make(storedEntries, len(keys))
	for i, s := range list {
		read[keys[i]] = s
	}
	return read
}

// readAhead reads those of count keys for which [replicator.find] would go to the disk.
func (rp *replicator) readAhead(count int, keyAt func(int) registry.Key) storedEntries {
	var keys []registry.Key
	for i := range count {
		if _, onDisk := rp.findInMemory(keyAt(i)); onDisk {
			keys = append(keys, keyAt(i))
		}
	}
	return rp.readAll(keys)
}

// findInMemory returns the entry that memory or the writer's queue has, or says that only the disk may have one.
func (rp *replicator) findInMemory(key registry.Key) (e *entry, onDisk bool) {
	rp.order.Lock()
	defer rp.order.Unlock()
	if e = rp.mem.peek(key); e.known() {
		return e, false
	}
	if queued := rp.disk.findLocked(key); queued != nil {
		return queued.entry, false
	}
	return e, !rp.disk.lacksLocked(key)
}

// find returns the newest entry of a key, or nil, and leaves memory as it is. An entry from the disk may refer to its
// document. Unless ahead has the key, find waits for the disk without limit.
func (rp *replicator) find(u *upstream, key registry.Key, ahead storedEntries) *entry {
	if !u.isReplicated() {
		return nil
	}
	e, onDisk := rp.findInMemory(key)
	switch s, wasRead := ahead[key]; {
	case !onDisk:
		return e
	case !wasRead:
		return rp.disk.readOnly(u, key)
	case s == nil:
		return nil
	default:
		e, _ = rp.disk.wouldFind(u, key, s)
		return e
	}
}

// whole returns an entry of [replicator.find] with its document put back, or nil if that is lost. e may be nil.
func (rp *replicator) whole(e *entry) *entry {
	body := mirror.BodyOf(e.record())
	if body.ID == "" || !bodies.IsFiled(body.Length) || rp.mem.peek(e.key) == e {
		return e
	}
	document, err := rp.bodies.Get(e.key, body.ID, body.Length)
	if err != nil {
		return nil
	}
	whole := e.clone()
	whole.rec = withDocument(e.rec, document)
	return whole
}

// An idMemo has the ids of the long documents that were lately written or offered. A new response is
// described up to three times on one member. Each record overwrites another.
type idMemo struct {
	mu    sync.Mutex // protects slots
	slots [2048]documentIDs
}

// documentIDs are those of the record with a key and a content hash. An id is "" until it is needed.
type documentIDs struct {
	key           registry.Key
	hash          uint64
	file, content string
}

// of returns the ids of the document in a sealed record. It computes the content id only on demand.
func (m *idMemo) of(key registry.Key, rec *registry.Record, withContent bool) documentIDs {
	slot := &m.slots[rec.Hash()%uint64(len(m.slots))]
	m.mu.Lock()
	ids := *slot
	m.mu.Unlock()
	if ids.key != key || ids.hash != rec.Hash() {
		ids = documentIDs{key: key, hash: rec.Hash(), file: bodies.FileID(key, rec.Document)}
	}
	switch {
	case !withContent || ids.content != "":
	case bodies.IsNamedByContent(int64(len(rec.Document))):
		ids.content = ids.file
	default:
		ids.content = bodies.ContentID(key, rec.Document)
	}
	m.mu.Lock()
	*slot = ids
	m.mu.Unlock()
	return ids
}

// fileID is [bodies.FileID] for the document in a sealed record. rp may be nil.
func (rp *replicator) fileID(key registry.Key, rec *registry.Record) string {
	if rp == nil {
		return bodies.FileID(key, rec.Document)
	}
	return rp.ids.of(key, rec, false).file
}

// idsOf returns the [bodies.ContentID] of the document in a sealed record, and its file's id if it may have a file.
func (rp *replicator) idsOf(key registry.Key, rec *registry.Record) (file, content string) {
	if len(rec.Document) < bodies.LeastFiled {
		return "", bodies.ContentID(key, rec.Document)
	}
	ids := rp.ids.of(key, rec, true)
	return ids.file, ids.content
}
