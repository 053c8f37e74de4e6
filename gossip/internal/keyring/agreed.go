package keyring

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/edgecache/edgecache/gossip/protocol"
)

// A DrawnKey is a key for memberlist that some node drew. Of two keys with the
// same Expelled, the one that was drawn first wins. So a node that starts takes
// over the cluster's key. A wrong clock only changes which key wins.
type DrawnKey struct {
	Expelled [sha256.Size]byte // the digest of the members that must not know it
	drawn    uint64            // Unix time in nanoseconds
	secret   [32]byte
}

const drawnKeyBytes = sha256.Size + 8 + 32

// Draw returns a new random key for a cluster that has expelled these members.
func Draw(expelled [sha256.Size]byte) DrawnKey {
	k := DrawnKey{Expelled: expelled, drawn: uint64(time.Now().UnixNano())}
	rand.Read(k.secret[:])
	return k
}

// Beats reports whether k wins over o. Both must have the same Expelled.
func (k DrawnKey) Beats(o DrawnKey) bool {
	return k.drawn < o.drawn || k.drawn == o.drawn && bytes.Compare(k.secret[:], o.secret[:]) < 0
}

// Append appends the key in the form that [ParseDrawnKey] reads.
func (k DrawnKey) Append(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint64(append(dst, k.Expelled[:]...), k.drawn)
	return append(dst, k.secret[:]...)
}

// ParseDrawnKey reads a key. A newer version may add fields at its end.
func ParseDrawnKey(data []byte) (k DrawnKey, ok bool) {
	if len(data) < drawnKeyBytes {
		return k, false
	}
	data = data[copy(k.Expelled[:], data):]
	k.drawn = binary.BigEndian.Uint64(data)
	copy(k.secret[:], data[8:])
	return k, true
}

// Agreed is the key of memberlist in a cluster that has certificates and no
// secret_file. Each node draws a key when it starts, so its memberlist is never
// unencrypted. Members tell each other their keys on streams, and all keep the
// one that wins. The key is never written to disk.
type Agreed struct {
	ring *memberlist.Keyring

	mu       sync.Mutex // protects the fields below
	key      DrawnKey
	sharedBy map[protocol.NodeID]bool // the members that have said that they use key
}

// NewAgreed draws the first key of a node.
func NewAgreed() (*Agreed, error) {
	a := &Agreed{key: Draw(sha256.Sum256(nil)), sharedBy: map[protocol.NodeID]bool{}}
	var err error
	a.ring, err = memberlist.NewKeyring(nil, slices.Clone(a.key.secret[:]))
	return a, err
}

// Memberlist returns the keys for memberlist. The result follows later changes.
func (a *Agreed) Memberlist() *memberlist.Keyring { return a.ring }

// Current returns the key in use.
func (a *Agreed) Current() DrawnKey {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.key
}

// Use puts a key into force. The former key still opens packets of members
// that have not changed yet, unless a member was expelled that knows it.
func (a *Agreed) Use(k DrawnKey) error {
	a.mu.Lock()
	keys := [][]byte{k.secret[:]}
	if former := a.ring.GetPrimaryKey(); former != nil && k.Expelled == a.key.Expelled {
		keys = append(keys, former)
	}
	a.key, a.sharedBy = k, map[protocol.NodeID]bool{}
	a.mu.Unlock()
	return setKeys(a.ring, keys)
}

// NoteSharedBy records that a member uses the current key.
func (a *Agreed) NoteSharedBy(id protocol.NodeID) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.sharedBy[id] = true
}

// IsSharedBy reports whether a member has said that it uses the current key.
func (a *Agreed) IsSharedBy(id protocol.NodeID) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.sharedBy[id]
}
