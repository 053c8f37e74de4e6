package filter

import (
	"encoding/binary"
	"math/bits"
	"slices"

	"github.com/edgecache/edgecache/internal/base/seeded"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// keySlotsOf returns the slots on which the verdicts of a filter depend. The
// zone is among them at most once, although a filter can get it in two forms.
func keySlotsOf(n *guest.Needs) []slot {
	list := slotsOf(n)
	zoned := false
	return slices.DeleteFunc(list, func(s slot) bool {
		again := zoned && (s.kind == slotZone || s.kind == slotZoneHash)
		zoned = zoned || s.kind == slotZone || s.kind == slotZoneHash
		return again
	})
}

// These random seeds make the keys of verdicts unpredictable. Otherwise a
// client could look for two requests with the same key, and get one answered
// with the verdict for the other.
var (
	hashers = [2]seeded.Hasher{seeded.NewHasher(), seeded.NewHasher()}
	secrets = key{hashers[0].String("secret"), hashers[1].String("secret")}
)

// A key is a hash, with 128 bits, of everything on which a verdict depends
// besides the record.
type key [2]uint64

// mixed returns a hash of two numbers: it combines both halves of their
// product, like wyhash.
func mixed(a, b uint64) uint64 {
	hi, lo := bits.Mul64(a, b)
	return hi ^ lo
}

// mix returns the key with a number added to the hash.
func (k key) mix(n uint64) key {
	return key{mixed(k[0]^n^0x9e3779b97f4a7c15, 0xd6e8feb86659fd93), mixed(k[1]^n^0x9e3779b97f4a7c15, 0xa0761d6478bd642f)}
}

// string returns the key with a string added to the hash.
func (k key) string(s string) key {
	k = k.mix(uint64(len(s))<<2 | 1)
	var a, b uint64
	switch n := len(s); {
	case n > 16:
		a, b = hashers[0].String(s), hashers[1].String(s)
	case n >= 8: // the first and the last eight bytes, which may overlap
		a, b = word(s), word(s[n-8:])
	case n >= 4:
		a, b = uint64(half(s)), uint64(half(s[n-4:]))
	case n > 0:
		a = uint64(s[0]) | uint64(s[n/2])<<8 | uint64(s[n-1])<<16
	}
	return key{mixed(k[0]^a, secrets[0]^b), mixed(k[1]^a, secrets[1]^b)}
}

func half(s string) uint32 {
	_ = s[3]
	return uint32(s[0]) | uint32(s[1])<<8 | uint32(s[2])<<16 | uint32(s[3])<<24
}

func word(s string) uint64 { return uint64(half(s)) | uint64(half(s[4:]))<<32 }

var keyStart = key{hashers[0].String("edgecache"), hashers[1].String("edgecache")}

// keyOf returns the key of a call.
func (g *generation) keyOf(attrs registry.Attrs, sel *registry.Selection) key {
	k := keyStart
	for i := range g.keySlots {
		s := &g.keySlots[i]
		if s.kind == slotIP {
			b := attrs.ClientIP().As16()
			k = k.mix(uint64(attrs.ClientIP().BitLen())).mix(binary.LittleEndian.Uint64(b[:8])).mix(binary.LittleEndian.Uint64(b[8:]))
			continue
		}
		switch text, ok := s.text(attrs); {
		case !ok:
			k = k.mix(2)
		case len(text) > maxAttr:
			k = k.mix(3)
		default:
			k = k.string(text)
		}
	}
	if !sel.All {
		k = k.mix(uint64(len(sel.Picks)) + 1)
		for _, p := range sel.Picks {
			k = k.mix(uint64(p))
		}
	}
	return k
}
