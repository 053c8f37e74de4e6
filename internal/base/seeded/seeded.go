// Package seeded has the random numbers and hashes that decide what a sample, a filter or a table keeps.
// They are unpredictable in the program, so that no client can aim at a collision. In a test's process
// they follow from one seed, so that a failure can be repeated.
//
// IDs and jitter use math/rand, since they must differ between the nodes of one test. A hash
// that only stands for its input uses hash/maphash, since its value decides nothing.
package seeded

import (
	"cmp"
	"hash/maphash"
	"math/bits"
	"math/rand/v2"
	"os"
	"sync/atomic"
	"testing"

	"github.com/cespare/xxhash/v2"
)

// Variable is the environment variable that gives tests another seed. The program ignores it.
const Variable = "EDGECACHE_TEST_SEED"

// OfTests returns the seed of a test's process. Any text is a seed.
func OfTests() string { return cmp.Or(os.Getenv(Variable), "1") }

// testKey is 0 in the program.
var testKey = keyOf(testing.Testing(), OfTests())

func keyOf(isTest bool, seed string) uint64 {
	if !isTest {
		return 0
	}
	return xxhash.Sum64String(seed) | 1
}

// A Source gives random numbers, and is safe for concurrent use. Its zero value is ready. In a test, each
// Source gives the same sequence, whatever other tests draw meanwhile.
type Source struct{ draws atomic.Uint64 }

// Uint64 returns the next number.
func (s *Source) Uint64() uint64 {
	if testKey == 0 {
		return rand.Uint64()
	}
	return splitMix(testKey + s.draws.Add(1)*golden)
}

// Below returns a number from 0 to n-1.
func (s *Source) Below(n uint64) uint64 {
	high, _ := bits.Mul64(s.Uint64(), n)
	return high
}

// A Hasher hashes with a secret seed. In a test it takes xxHash, because the runtime adds a key
// of its process to each result of maphash, whatever the seed is.
type Hasher struct{ seed maphash.Seed }

// NewHasher returns a Hasher with a seed of its own. In a test, all give the same results.
func NewHasher() Hasher { return Hasher{maphash.MakeSeed()} }

// String returns the hash of a text.
func (h Hasher) String(text string) uint64 {
	if testKey == 0 {
		return maphash.String(h.seed, text)
	}
	return splitMix(testKey ^ xxhash.Sum64String(text))
}

// Bytes is String for bytes.
func (h Hasher) Bytes(text []byte) uint64 {
	if testKey == 0 {
		return maphash.Bytes(h.seed, text)
	}
	return splitMix(testKey ^ xxhash.Sum64(text))
}

// Pair returns the hash of two texts, such as the parts of a key.
func (h Hasher) Pair(first, second string) uint64 {
	if testKey == 0 {
		return maphash.Comparable(h.seed, [2]string{first, second})
	}
	return splitMix(h.String(first) ^ xxhash.Sum64String(second))
}

// golden is the step of SplitMix64, and splitMix its output function.
const golden = 0x9e3779b97f4a7c15

func splitMix(x uint64) uint64 {
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}
