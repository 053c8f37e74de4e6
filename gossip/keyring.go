package gossip

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/gossip/transport"
	"github.com/edgecache/edgecache/registry"
)

const (
	meshKeyText   = "edgecache gossip v1"
	readKeysEvery = time.Second // how often the file is checked for changes
)

// A keyring has the keys of secret_file, the one in use first. A peer that has
// any of them is let in. This node seals its own messages with the one in use.
type keyring struct {
	path   string // "": there is no file, and there are no keys
	keptAt string // the file of [keptKeys]; "": there is no place for them
	log    *slog.Logger
	ring   *memberlist.Keyring // the same keys, for memberlist; nil: there are none

	changing sync.Mutex  // held during a change of the keys and the file; protects lastRead and inFile
	inFile   [][]byte    // the keys that the file had when it was last read or written
	lastRead fs.FileInfo // the file when it was last read; nil: it was not there

	mu   sync.Mutex // protects keys; not held during disk access, because handshakes need it
	keys [][]byte
}

func openKeyring(path string, log *slog.Logger) (*keyring, error) {
	file, err := readKeys(path)
	if err != nil {
		return nil, err
	}
	keys := file.keys
	k := &keyring{path: path, log: log, inFile: keys, keys: keys}
	if len(keys) == 0 {
		return k, nil
	}
	k.lastRead, _ = os.Stat(path)
	k.ring, err = memberlist.NewKeyring(nil, meshKey(keys[0]))
	if err != nil {
		return nil, err
	}
	return k, k.useLocked(keys)
}

// meshKey derives a key of the length that memberlist's cipher needs from a
// line of the file.
func meshKey(line []byte) []byte {
	h := hmac.New(sha256.New, line)
	h.Write([]byte(meshKeyText))
	return h.Sum(nil)
}

// fingerprint names a key without revealing it.
func fingerprint(key []byte) string {
	sum := sha256.Sum256(key)
	return hex.EncodeToString(sum[:6])
}

// keyIDs returns the ids by which the protocol knows keys. They do not depend
// on a byte order mark before the key, which an older node takes for a part of
// the key.
func keyIDs(keys [][]byte) (ids []protocol.NodeID) {
	for _, key := range keys {
		sum := sha256.Sum256(bytes.TrimPrefix(key, []byte(byteOrderMark)))
		ids = append(ids, protocol.NodeID(binary.BigEndian.Uint64(sum[:])))
	}
	return ids
}

// all returns the keys, the one in use first. The caller must not change them.
func (k *keyring) all() [][]byte {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.keys
}

// byteOrderMark is what some editors write at the beginning of a file. Older
// nodes take it for a part of the first key.
const byteOrderMark = "\uFEFF"

// forStreams returns the keys with which a peer is let in. Each key also counts
// with a byte order mark before it, so that an older node with the same file is
// let in.
func (k *keyring) forStreams() [][]byte {
	keys := slices.Clone(k.all())
	for _, key := range keys {
		keys = append(keys, append([]byte(byteOrderMark), key...))
	}
	return keys
}

// fingerprints returns the names of the keys, the one in use first.
func (k *keyring) fingerprints() []string {
	list := []string{}
	for _, key := range k.all() {
		list = append(list, fingerprint(key))
	}
	return list
}

// useLocked puts keys into force, for streams and for memberlist. Its caller
// holds changing.
func (k *keyring) useLocked(keys [][]byte) error {
	k.mu.Lock()
	k.keys = keys
	k.mu.Unlock()
	want := map[string]bool{}
	for _, key := range keys {
		want[string(meshKey(key))] = true
		if err := k.ring.AddKey(meshKey(key)); err != nil {
			return err
		}
	}
	if err := k.ring.UseKey(meshKey(keys[0])); err != nil {
		return err
	}
	for _, key := range slices.Clone(k.ring.GetKeys()) {
		if !want[string(key)] {
			if err := k.ring.RemoveKey(key); err != nil {
				return err
			}
		}
	}
	return nil
}

// step does one step of a key's rotation, and saves the keys. It is no error
// if the step was done before. If the keys cannot be saved, step returns an
// error, but the step stays in force until the node restarts.
func (k *keyring) step(s registry.KeyringStep, key []byte) error {
	k.changing.Lock()
	defer k.changing.Unlock()
	keys, err := rotated(k.all(), s, key)
	if err != nil {
		return err
	}
	if err := k.useLocked(keys); err != nil {
		return err
	}
	return k.saveLocked(keys)
}

// rotated returns the keys after a step.
func rotated(keys [][]byte, s registry.KeyringStep, key []byte) ([][]byte, error) {
	i := slices.IndexFunc(keys, func(k []byte) bool { return bytes.Equal(k, key) })
	switch s {
	case registry.KeyringInstall:
		switch {
		case i >= 0:
			return keys, nil
		case len(keys) >= transport.MaxKeys:
			return nil, fmt.Errorf("%d keys are installed, no more are possible: remove one", len(keys))
		}
		return append(slices.Clone(keys), key), nil
	case registry.KeyringUse:
		if i < 0 {
			return nil, fmt.Errorf("key %s is not installed: install it first", fingerprint(key))
		}
		return append([][]byte{key}, slices.Delete(slices.Clone(keys), i, i+1)...), nil
	case registry.KeyringRemove:
		switch i {
		case -1:
			return keys, nil
		case 0:
			return nil, fmt.Errorf("key %s is in use: use another first", fingerprint(key))
		}
		return slices.Delete(slices.Clone(keys), i, i+1), nil
	}
	return nil, fmt.Errorf("step %q: install, use or remove expected", s)
}

// readAgain reads the file again if it has changed. If the file cannot be read,
// the keys stay as they are.
func (k *keyring) readAgain() {
	k.changing.Lock()
	defer k.changing.Unlock()
	if k.path == "" {
		return
	}
	file, err := os.Stat(k.path)
	if err != nil {
		if k.lastRead != nil {
			k.log.Warn("gossip: secret_file is gone: this node keeps its present keys", "err", err)
		}
		k.lastRead = nil
		return
	}
	if k.lastRead != nil && os.SameFile(file, k.lastRead) && file.ModTime().Equal(k.lastRead.ModTime()) && file.Size() == k.lastRead.Size() {
		return
	}
	k.lastRead = file
	read, err := readKeys(k.path)
	if err != nil {
		k.log.Warn("gossip: secret_file cannot be used: this node keeps its present keys", "err", err)
		return
	}
	keys := read.keys
	if slices.EqualFunc(keys, k.inFile, bytes.Equal) {
		return // a file that was only touched does not undo a rotation
	}
	k.inFile = keys
	if err := k.dropKeptLocked(); err != nil {
		k.log.Warn("gossip: outdated keys cannot be removed from the data directory", "err", err)
	}
	if err := k.useLocked(keys); err != nil {
		k.log.Error("gossip: the new keys of secret_file are in use on gossip.peer_listen, but not on gossip.listen", "err", err)
	}
	k.log.Info("gossip: secret_file was read again", "keys", len(keys), "in_use", fingerprint(keys[0]))
}

// watch checks the file for changes until ctx ends.
func (k *keyring) watch(ctx context.Context) {
	tick := time.NewTicker(readKeysEvery)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			k.readAgain()
		case <-ctx.Done():
			return
		}
	}
}
