package gossip

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/edgecache/edgecache/gossip/protocol"
)

// A drawnKey is a key for the mesh that some node drew. Of two keys with the
// same expelled, the one that was drawn first wins. So a node that starts takes
// over the cluster's key. A wrong clock only changes which key wins.
type drawnKey struct {
	expelled [sha256.Size]byte // the digest of the members that must not know it
	drawn    uint64            // Unix time in nanoseconds
	secret   [32]byte
}

const drawnKeyBytes = sha256.Size + 8 + 32

func drawKey(expelled [sha256.Size]byte) drawnKey {
	k := drawnKey{expelled: expelled, drawn: uint64(time.Now().UnixNano())}
	rand.Read(k.secret[:])
	return k
}

func (k drawnKey) beats(o drawnKey) bool {
	return k.drawn < o.drawn || k.drawn == o.drawn && bytes.Compare(k.secret[:], o.secret[:]) < 0
}

func (k drawnKey) append(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint64(append(dst, k.expelled[:]...), k.drawn)
	return append(dst, k.secret[:]...)
}

// parseDrawnKey reads a key. A newer version may add fields at its end.
func parseDrawnKey(data []byte) (k drawnKey, ok bool) {
	if len(data) < drawnKeyBytes {
		return k, false
	}
	data = data[copy(k.expelled[:], data):]
	k.drawn = binary.BigEndian.Uint64(data)
	copy(k.secret[:], data[8:])
	return k, true
}

// An agreedKey is the key of the mesh in a cluster that has certificates and no
// secret_file. Each node draws a key when it starts, so its mesh is never
// unencrypted. Members tell each other their keys on streams, and all keep the
// one that wins. The key is never written to disk.
type agreedKey struct {
	ring *memberlist.Keyring

	mu       sync.Mutex // protects the fields below; only the driver changes them
	key      drawnKey
	sharedBy map[protocol.NodeID]bool // the members that have said that they use key
}

func newAgreedKey() (*agreedKey, error) {
	a := &agreedKey{key: drawKey(sha256.Sum256(nil)), sharedBy: map[protocol.NodeID]bool{}}
	var err error
	a.ring, err = memberlist.NewKeyring(nil, slices.Clone(a.key.secret[:]))
	return a, err
}

func (a *agreedKey) current() drawnKey {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.key
}

// use puts a key into force. The former key still opens packets of members
// that have not changed yet, unless a member was expelled that knows it.
func (a *agreedKey) use(k drawnKey) error {
	a.mu.Lock()
	keep := 1
	if k.expelled == a.key.expelled {
		keep = 2
	}
	a.key, a.sharedBy = k, map[protocol.NodeID]bool{}
	a.mu.Unlock()
	err := errors.Join(a.ring.AddKey(k.secret[:]), a.ring.UseKey(k.secret[:]))
	// Removing any key but the last would write to a list that memberlist reads
	// without a lock.
	for keys := a.ring.GetKeys(); err == nil && len(keys) > keep; keys = a.ring.GetKeys() {
		err = a.ring.RemoveKey(keys[len(keys)-1])
	}
	return err
}

func (a *agreedKey) noteSharedBy(id protocol.NodeID) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.sharedBy[id] = true
}

func (a *agreedKey) isSharedBy(id protocol.NodeID) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.sharedBy[id]
}
