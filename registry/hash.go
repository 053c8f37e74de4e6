package registry

import (
	"crypto/sha256"
	"encoding/binary"
	"hash/maphash"
	"sync/atomic"
)

// ContentHash returns a hash of everything that clients see of the record: key,
// kind, document, metadata, tags, versions, and the instances in their order.
// It is equal on all nodes whose programs have the same binary form of records.
func (r *Record) ContentHash() uint64 {
	h := sha256.New()
	h.Write(appendContent(make([]byte, 0, 1024), r))
	h.Write(r.Document)
	for i := range r.Versions {
		h.Write(r.Versions[i].Document)
	}
	var sum [sha256.Size]byte
	return binary.BigEndian.Uint64(h.Sum(sum[:0]))
}

// A HashMemo remembers the content hashes of long entries that are parsed again and
// again, by a checksum that takes a tenth of the time. Its zero value is ready to use,
// also concurrently.
type HashMemo struct {
	slots [1 << 14]atomic.Pointer[memoized]
}

type memoized struct{ checksum, hash uint64 }

// leastMemoized is the length up to which a hash costs less than decoding does.
const leastMemoized = 4 << 10

// checksumSeed is secret, so nobody can make two contents with one checksum.
var checksumSeed = maphash.MakeSeed()

// ParseEntry is like the function [ParseEntry].
func (m *HashMemo) ParseEntry(data []byte) (*Entry, error) { return parseEntry(data, m.hash) }

// hash returns the content hash, given a record's canonical bytes and then its documents.
func (m *HashMemo) hash(content []byte) uint64 {
	if m == nil || len(content) < leastMemoized {
		return hashBytes(content)
	}
	checksum := maphash.Bytes(checksumSeed, content)
	slot := &m.slots[checksum%uint64(len(m.slots))]
	known := slot.Load()
	if known == nil || known.checksum != checksum {
		known = &memoized{checksum, hashBytes(content)}
		slot.Store(known)
	}
	return known.hash
}

func hashBytes(b []byte) uint64 {
	sum := sha256.Sum256(b)
	return binary.BigEndian.Uint64(sum[:])
}
