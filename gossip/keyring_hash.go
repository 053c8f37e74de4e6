package gossip

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"

	"github.com/edgecache/edgecache/gossip/internal/keyring"
)

// KeyedHashes returns a hash of a text under each of the cluster's keys, the one in use first. Members can
// compare them also during a rotation. It returns none without a secret_file. It must not be called during Open.
func (n *Node) KeyedHashes(text string) (hashes []string) {
	ring := n.keys
	if ring == nil {
		var err error
		if ring, err = keyring.Peek(n.opts.SecretFile, n.opts.KeptKeys); err != nil {
			return nil // Open reports that
		}
	}
	for _, key := range ring.Keys() {
		h := hmac.New(sha256.New, key)
		h.Write([]byte("edgecache keyed hash\x00" + text))
		hashes = append(hashes, hex.EncodeToString(h.Sum(nil)[:16]))
	}
	return hashes
}
