package http

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"strings"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// entryCursors makes and reads the cursors of GET /v1/entries. A cursor holds the name of a
// page's last entry. If the list hides a secret in that name, the cursor is encrypted, and so is
// valid only until the node restarts.
type entryCursors struct{ seal cipher.AEAD }

// sealedMark begins an encrypted cursor. It is not in the alphabet of the others.
const sealedMark = "."

func newEntryCursors() entryCursors {
	key := make([]byte, 32)
	rand.Read(key)
	block, _ := aes.NewCipher(key)                 // fails only for keys of other lengths
	seal, _ := cipher.NewGCMWithRandomNonce(block) // fails only for other ciphers
	return entryCursors{seal}
}

// after returns the cursor for the page after an entry. Names cannot contain control
// characters, so one separates the two parts.
func (c entryCursors) after(k registry.Key) string {
	raw := []byte(k.Name + "\x00" + k.Registry)
	if hasSecret(k.Name) {
		return sealedMark + base64.RawURLEncoding.EncodeToString(c.seal.Seal(nil, nil, raw, nil))
	}
	return base64.RawURLEncoding.EncodeToString(raw)
}

// parse refuses a plain cursor with a secret, because cursors that a caller makes up would find
// the secret by bisection.
func (c entryCursors) parse(cursor string) (registry.Key, error) {
	text, sealed := strings.CutPrefix(cursor, sealedMark)
	raw, err := decodeCursor(text)
	if err == nil && sealed {
		raw, err = c.seal.Open(nil, nil, raw, nil)
	}
	name, reg, _ := strings.Cut(string(raw), "\x00")
	valid := registry.CheckKeyName(name) == nil && registry.CheckLabel(reg) == nil
	if err != nil || !valid || sealed != hasSecret(name) {
		return registry.Key{}, fmt.Errorf("%q is not of this list, or is from before a restart; give the cursor of the page before", cursor)
	}
	return registry.Key{Registry: reg, Name: name}, nil
}

func hasSecret(name string) bool { return mirror.Shown(name) != name }
