// Package scratch keeps values in a file that ends with the process, and so in the kernel's cache.
//
// The file is a ring in which new values overwrite the oldest. Each value is encrypted under a key
// that only memory has, with its place as the nonce. So the file shows no secret, and a value that
// is overwritten, damaged or not written yet is never taken for another. Any value may be lost at
// any time.
package scratch

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/binary"
	mathrand "math/rand/v2"
	"slices"
	"sync/atomic"

	"github.com/edgecache/edgecache/internal/base/seeded"
	"github.com/edgecache/edgecache/registry"
)

// A File has the bytes of a ring.
type File interface {
	// WriteScratch may wait for a disk, and may fail silently.
	WriteScratch(b []byte, at int64)
	// ReadScratch reports whether it has filled b. It never waits for a disk.
	ReadScratch(b []byte, at int64) bool
}

// A Place has the position of a value in an endless file, its length, and in the index a part of
// the hash of its key. The zero Place is none.
type Place uint64

const (
	unit                        = 16 // bytes; positions and lengths are multiples of it
	atBits, lengthBits, tagBits = 40, 12, 12
	tagMask                     = 1<<tagBits - 1

	nonceBytes = 12
	// A sealed value has its padding, a byte with the length of that, and the cipher's tag.
	sealBytes = 1 + 16

	// MaxValue is the length of the longest value.
	MaxValue = (1<<lengthBits-1)*unit - sealBytes

	ways       = 8 // places in a bucket of the index, which is one line of the processor's cache
	placeBytes = 8

	maxWriters = 4 // so many callers at most wait for a disk that hangs
	// A full ring takes only one value in so many. Otherwise more values than it can hold, read
	// in turn, would each cost a write and never be found.
	fullTakes = 8
)

func (p Place) at() int64   { return int64(p>>(lengthBits+tagBits)) * unit }
func (p Place) length() int { return int(p>>tagBits&(1<<lengthBits-1)) * unit }

// A Ring has the values and their index. The caller's lock must protect Find, Set and Drop.
type Ring struct {
	file File
	size int64
	aead cipher.AEAD

	end     atomic.Int64
	writers atomic.Int32

	hasher  seeded.Hasher
	buckets [][ways]Place
}

// New returns a ring in the first size bytes of a file, whose index takes about indexBytes.
func New(file File, size, indexBytes int64) (*Ring, error) {
	key := make([]byte, 16)
	rand.Read(key)
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	aead, err := cipher.NewGCM(block)
	if err != nil {
		return nil, err
	}
	return &Ring{file: file, size: size / unit * unit, aead: aead, hasher: seeded.NewHasher(),
		buckets: make([][ways]Place, max(indexBytes/ways/placeBytes, 1))}, nil
}

// IndexBytes returns the memory that the ring takes.
func (r *Ring) IndexBytes() int64 { return int64(len(r.buckets)) * ways * placeBytes }

// Reserve returns the place for a value of this length, or 0. The caller must call Write with it.
func (r *Ring) Reserve(length int) Place {
	n := int64(length+sealBytes+unit-1) / unit * unit
	tooLong := length > MaxValue || 2*n > r.size
	passedOver := r.end.Load() > r.size && mathrand.N(fullTakes) > 0
	if tooLong || passedOver {
		return 0
	}
	at := r.end.Add(n) - n
	if at%r.size+n > r.size || at/unit >= 1<<atBits {
		return 0
	}
	if r.writers.Add(1) > maxWriters {
		r.writers.Add(-1)
		return 0
	}
	return Place(at/unit)<<(lengthBits+tagBits) | Place(n/unit)<<tagBits
}

// Write writes the value for which p was reserved. It overwrites value, and may wait for a disk.
func (r *Ring) Write(p Place, value []byte) {
	defer r.writers.Add(-1)
	b, nonce := layOut(p, value)
	plain := b[:len(b)-r.aead.Overhead()]
	plain[len(plain)-1] = byte(len(plain) - len(value))
	r.file.WriteScratch(r.aead.Seal(plain[:0], nonce, plain, nil), p.at()%r.size)
}

// Read returns the value at a place, or nil. It uses room if that is large enough, and never waits.
func (r *Ring) Read(p Place, room []byte) []byte {
	b, nonce := layOut(p, room[:0])
	if !r.file.ReadScratch(b, p.at()%r.size) {
		return nil
	}
	plain, err := r.aead.Open(b[:0], nonce, b, nil)
	if err != nil {
		return nil
	}
	return plain[:len(plain)-int(plain[len(plain)-1])]
}

// layOut extends b to the length of a place, and puts the nonce behind it.
func layOut(p Place, b []byte) (sealed, nonce []byte) {
	n := p.length()
	b = slices.Grow(b, n+nonceBytes-len(b))[:n+nonceBytes]
	clear(b[n:])
	binary.LittleEndian.PutUint64(b[n:], uint64(p.at()))
	return b[:n], b[n:]
}

// slotOf returns the slot that has the tag of a key, or else the one with the oldest value.
func (r *Ring) slotOf(k registry.Key) (slot *Place, tag Place, found bool) {
	hash := r.hasher.Pair(k.Registry, k.Name)
	bucket, tag := &r.buckets[hash>>32*uint64(len(r.buckets))>>32], Place(hash&tagMask)
	slot = &bucket[0]
	for i, p := range bucket {
		if p != 0 && p&tagMask == tag {
			return &bucket[i], tag, true
		}
		if p < *slot {
			slot = &bucket[i]
		}
	}
	return slot, tag, false
}

// Find returns the place that was last set for a key and not dropped, or 0. Rarely it is the place
// of another key, so each value must name its own.
func (r *Ring) Find(k registry.Key) Place {
	slot, _, found := r.slotOf(k)
	if !found || r.end.Load()-slot.at() > r.size {
		return 0
	}
	return *slot
}

// Set notes the place of a key. Another key may lose its place for that.
func (r *Ring) Set(k registry.Key, p Place) {
	slot, tag, _ := r.slotOf(k)
	*slot = p | tag
}

// Drop forgets the place of a key.
func (r *Ring) Drop(k registry.Key) {
	if slot, _, found := r.slotOf(k); found {
		*slot = 0
	}
}
