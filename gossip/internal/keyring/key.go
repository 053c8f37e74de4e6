package keyring

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/gossip/transport"
	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/registry"
)

// These bound the length of a key in bytes.
const (
	minKey = 16
	maxKey = 1 << 10
)

const memberlistKeyText = "edgecache gossip v1"

// byteOrderMark is what some editors write at the beginning of a file.
const byteOrderMark = "\uFEFF"

// MemberlistKey derives a key of the length that memberlist's cipher needs from a
// line of the file.
func MemberlistKey(line []byte) []byte {
	h := hmac.New(sha256.New, line)
	h.Write([]byte(memberlistKeyText))
	return h.Sum(nil)
}

// Fingerprint names a key without revealing it.
func Fingerprint(key []byte) string {
	sum := sha256.Sum256(key)
	return hex.EncodeToString(sum[:6])
}

// IDs returns the ids by which the protocol knows keys. They do not depend
// on a byte order mark before the key. Lists of members store the ids of barred
// keys, so that must not change.
func IDs(keys [][]byte) (ids []protocol.NodeID) {
	for _, key := range keys {
		sum := sha256.Sum256(bytes.TrimPrefix(key, []byte(byteOrderMark)))
		ids = append(ids, protocol.NodeID(binary.BigEndian.Uint64(sum[:])))
	}
	return ids
}

// CheckStep returns what is wrong with the key of a step. A key that is to be
// installed must also be such that secret_file can hold it unchanged.
func CheckStep(s registry.KeyringStep, key string) error {
	err := checkKey(key)
	switch {
	case err != nil || s != registry.KeyringInstall:
		return err
	case strings.HasPrefix(key, "#"):
		return errors.New("a key that begins with #: in secret_file it would be a comment")
	}
	return textfile.CheckSecret(key)
}

// checkKey returns what is wrong with a key. The key must have no spaces around
// it.
func checkKey(key string) error {
	switch {
	case len(key) < minKey:
		return fmt.Errorf("a key of %d characters, at least %d expected", len(key), minKey)
	case len(key) > maxKey:
		return fmt.Errorf("a key of %d characters, at most %d expected", len(key), maxKey)
	case strings.ContainsAny(key, "\r\n"):
		return errors.New("a key is one line, this has several")
	}
	return nil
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
			return nil, fmt.Errorf("key %s is not installed: install it first", Fingerprint(key))
		}
		return append([][]byte{key}, slices.Delete(slices.Clone(keys), i, i+1)...), nil
	case registry.KeyringRemove:
		switch i {
		case -1:
			return keys, nil
		case 0:
			return nil, fmt.Errorf("key %s is in use: use another first", Fingerprint(key))
		}
		return slices.Delete(slices.Clone(keys), i, i+1), nil
	}
	return nil, fmt.Errorf("step %q: install, use or remove expected", s)
}
