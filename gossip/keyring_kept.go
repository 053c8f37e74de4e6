package gossip

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"

	"github.com/edgecache/edgecache/gossip/transport"
	"github.com/edgecache/edgecache/internal/base/durable"
)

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
func (k *keyring) restore(path string) (bool, error) {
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

// resume is restore for a node that starts. It removes kept keys that are outdated.
func (k *keyring) resume(path string) error {
	restored, err := k.restore(path)
	switch {
	case err != nil:
		return err
	case restored:
		k.warnKept()
		return nil
	}
	return k.dropKeptLocked()
}

// peekKeyring returns the keys with which a node of these options would start. It
// changes no file.
func (o Options) peekKeyring() (*keyring, error) {
	k, err := openKeyring(o.SecretFile, nil)
	if err != nil {
		return nil, err
	}
	if _, err := k.restore(o.KeptKeys); err != nil && !errors.Is(err, fs.ErrPermission) { // only the node may read its data directory
		return nil, err
	}
	return k, nil
}

// saveLocked writes the keys to secret_file, or else keeps them. Its caller holds
// changing.
func (k *keyring) saveLocked(keys [][]byte) error {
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
func (k *keyring) keepLocked(keys [][]byte, reason error) error {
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
func (k *keyring) dropKeptLocked() error {
	if k.keptAt == "" {
		return nil
	}
	if err := os.Remove(k.keptAt); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

func (k *keyring) warnKept() {
	k.log.Warn("gossip: secret_file cannot be written, so the changed keys are in the data directory; write them to secret_file as well", "path", k.keptAt)
}
