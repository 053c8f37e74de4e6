package keyring

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/edgecache/edgecache/gossip/transport"
	"github.com/edgecache/edgecache/internal/base/durable"
	"github.com/edgecache/edgecache/registry"
)

// pollInterval is how often the file is checked for changes.
const pollInterval = time.Second

// A Ring has the keys of secret_file, the one in use first. A peer that has
// any of them is let in. This node seals its own messages with the one in use.
type Ring struct {
	path   string // "": there is no file, and there are no keys
	keptAt string // the file of [keptKeys]; "": there is no place for them
	log    *slog.Logger
	ring   *memberlist.Keyring // the same keys, for memberlist; nil: there are none

	changing sync.Mutex  // held during a change of the keys and the file; protects lastRead and inFile
	inFile   [][]byte    // the keys that the file had when it was last read or written
	lastRead fs.FileInfo // the file when it was last read; nil: it was not there
	outdated atomic.Bool // the file could not take the present keys

	mu   sync.Mutex // protects keys; not held during disk access, because handshakes need it
	keys [][]byte
}

// Open returns the keys with which a node starts: those of the secret_file at path,
// or those that an earlier rotation has left at keptAt. It removes kept keys that are
// outdated. Either path may be empty.
func Open(path, keptAt string, log *slog.Logger) (*Ring, error) {
	k, err := read(path, log)
	if err != nil {
		return nil, err
	}
	restored, err := k.restore(keptAt)
	switch {
	case err != nil:
		return nil, err
	case restored:
		k.outdated.Store(true)
		k.warnKept()
		return k, nil
	}
	return k, k.dropKeptLocked()
}

// Peek returns the keys that [Open] would return, and changes no file. The caller
// must not call Step or Watch.
func Peek(path, keptAt string) (*Ring, error) {
	k, err := read(path, nil)
	if err != nil {
		return nil, err
	}
	if _, err := k.restore(keptAt); err != nil && !errors.Is(err, fs.ErrPermission) { // only the node may read its data directory
		return nil, err
	}
	return k, nil
}

func read(path string, log *slog.Logger) (*Ring, error) {
	file, err := readKeys(path)
	if err != nil {
		return nil, err
	}
	keys := file.keys
	k := &Ring{path: path, log: log, inFile: keys, keys: keys}
	if len(keys) == 0 {
		return k, nil
	}
	k.lastRead, _ = os.Stat(path)
	k.ring, err = memberlist.NewKeyring(nil, MemberlistKey(keys[0]))
	if err != nil {
		return nil, err
	}
	return k, k.useLocked(keys)
}

// HasFile reports whether there is a secret_file. Without one there are no keys.
func (k *Ring) HasFile() bool { return k.path != "" }

// FileIsOutdated reports whether a rotation has changed the keys, and secret_file could not take them.
func (k *Ring) FileIsOutdated() bool { return k.outdated.Load() }

// Memberlist returns the same keys for memberlist, or nil if there are none. The
// result follows later changes.
func (k *Ring) Memberlist() *memberlist.Keyring { return k.ring }

// Keys returns the keys, the one in use first. The caller must not change them.
func (k *Ring) Keys() [][]byte {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.keys
}

// Fingerprints returns the names of the keys, the one in use first.
func (k *Ring) Fingerprints() []string {
	list := []string{}
	for _, key := range k.Keys() {
		list = append(list, Fingerprint(key))
	}
	return list
}

// useLocked puts keys into force, for streams and for memberlist. Its caller
// holds changing.
func (k *Ring) useLocked(keys [][]byte) error {
	k.mu.Lock()
	k.keys = keys
	k.mu.Unlock()
	derived := make([][]byte, len(keys))
	for i, key := range keys {
		derived[i] = MemberlistKey(key)
	}
	return setKeys(k.ring, derived)
}

// setKeys makes keys those of memberlist's ring, with the first one in use.
//
// Removing any key but the last would write to a list that memberlist reads without a
// lock. UseKey makes a new list with its key in front, so the wanted keys are moved
// there first. For that moment a packet may be sealed with another of them, and be lost.
func setKeys(ring *memberlist.Keyring, keys [][]byte) error {
	for _, key := range keys {
		if err := ring.AddKey(key); err != nil {
			return err
		}
	}
	wanted := func(key []byte) bool {
		return slices.ContainsFunc(keys, func(other []byte) bool { return bytes.Equal(key, other) })
	}
	for {
		if err := ring.UseKey(keys[0]); err != nil {
			return err
		}
		have := ring.GetKeys()
		last, change := have[len(have)-1], ring.RemoveKey
		if !slices.ContainsFunc(have, func(key []byte) bool { return !wanted(key) }) {
			return nil
		} else if wanted(last) {
			change = ring.UseKey
		}
		if err := change(last); err != nil {
			return err
		}
	}
}

// Step does one step of a key's rotation, and saves the keys. It is no error
// if the step was done before. If the keys cannot be saved, Step returns an
// error, but the step stays in force until the node restarts.
func (k *Ring) Step(s registry.KeyringStep, key string) error {
	if err := CheckStep(s, key); err != nil {
		return err
	}
	k.changing.Lock()
	defer k.changing.Unlock()
	keys, err := rotated(k.Keys(), s, []byte(key))
	if err != nil {
		return err
	}
	if err := k.useLocked(keys); err != nil {
		return err
	}
	return k.saveLocked(keys)
}

// readAgain reads the file again if it has changed. If the file cannot be read,
// the keys stay as they are.
func (k *Ring) readAgain() {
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
	if k.lastRead != nil && unchanged(k.lastRead, file) {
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
	k.log.Info("gossip: secret_file was read again", "keys", len(keys), "in_use", Fingerprint(keys[0]))
}

// Watch checks the file for changes until ctx ends.
func (k *Ring) Watch(ctx context.Context) {
	tick := time.NewTicker(pollInterval)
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

// keptKeys are the keys after a rotation that could not be written to secret_file. They
// replace the keys of that file until somebody changes those.
type keptKeys struct {
	Replace string   `json:"replace"` // the digest of the keys in secret_file
	Keys    [][]byte `json:"keys"`    // the one in use first
}

func digest(keys [][]byte) string {
	sum := sha256.Sum256(bytes.Join(keys, []byte("\n")))
	return hex.EncodeToString(sum[:])
}

// restore puts the keys that are kept at path into force, unless secret_file has changed
// since. It reports whether it did. It must be called before the keyring is shared.
func (k *Ring) restore(path string) (bool, error) {
	if path == "" || k.path == "" {
		return false, nil
	}
	k.keptAt = path
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	} else if err != nil {
		return false, err
	}
	var kept keptKeys
	if json.Unmarshal(data, &kept) != nil || len(kept.Keys) == 0 || len(kept.Keys) > transport.MaxKeys {
		// The keys of secret_file may have leaked, so the node does not go back to them by itself.
		return false, fmt.Errorf("%s is damaged: write the present keys of the cluster to secret_file, and remove it", path)
	}
	if kept.Replace != digest(k.inFile) {
		return false, nil
	}
	return true, k.useLocked(kept.Keys)
}

// saveLocked writes the keys to secret_file, or else keeps them. Its caller holds
// changing.
func (k *Ring) saveLocked(keys [][]byte) error {
	file, err := readKeys(k.path)
	if err != nil || !slices.EqualFunc(file.keys, keys, bytes.Equal) {
		file.keys = keys
		if err := file.write(k.path); err != nil {
			return k.keepLocked(keys, err)
		}
		k.lastRead, _ = os.Stat(k.path)
	}
	k.inFile = keys
	return k.dropKeptLocked()
}

// keepLocked keeps keys that could not be written to secret_file for a reason.
func (k *Ring) keepLocked(keys [][]byte, reason error) error {
	k.outdated.Store(true)
	if k.keptAt != "" {
		data, err := json.Marshal(keptKeys{digest(k.inFile), keys})
		if err == nil {
			err = durable.WriteFile(k.keptAt, data)
		}
		if err == nil {
			k.warnKept()
			return nil
		}
		reason = fmt.Errorf("%w; nor could the data directory: %w", reason, err)
	}
	return fmt.Errorf("the step is in force, but secret_file could not be written, so a restart undoes it: %w", reason)
}

// dropKeptLocked removes the kept keys, so that they do not return if secret_file
// gets its former keys again.
func (k *Ring) dropKeptLocked() error {
	k.outdated.Store(false)
	if k.keptAt == "" {
		return nil
	}
	if err := os.Remove(k.keptAt); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

func (k *Ring) warnKept() {
	k.log.Warn("gossip: secret_file cannot be written, so the changed keys are in the data directory; write them to secret_file as well", "path", k.keptAt)
}
