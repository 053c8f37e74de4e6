package cache

import (
	"hash/maphash"
	"slices"
	"strings"
	"sync"

	"github.com/edgecache/edgecache/mirror"
)

const (
	// maxShown bounds each list in shownHeaders, which clients can fill.
	maxShown = 64
	// shownBuckets take 128 KiB.
	shownBuckets = 1 << 14
)

// shownHeaders have what the names of responses have lately shown of their headers. Clients spell those in few
// ways, so trying each finds the variants of a URL in memory without an index of all names. A Bloom filter
// leaves out the spellings that only other URLs have had.
type shownHeaders struct {
	mu       sync.Mutex // protects the fields below; the lists have the most recent last
	list     []shownSpelling
	selected []shownSpelling // each with a selection
	seed     maphash.Seed
	buckets  []uint64 // by the hash of a URL, the bits of its spellings; nil before the first note
}

// A shownSpelling is the part of a name after its #.
type shownSpelling struct {
	text string
	bit  uint64
}

func (s *shownHeaders) note(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.buckets == nil {
		s.seed, s.buckets = maphash.MakeSeed(), make([]uint64, shownBuckets)
	}
	s.list = s.addLocked(s.list, mirror.Spelling(name))
	if selected := mirror.UpToSelection(name); selected != "" {
		s.selected = s.addLocked(s.selected, selected)
	}
}

func (s *shownHeaders) addLocked(list []shownSpelling, spelling string) []shownSpelling {
	url, text, _ := strings.Cut(spelling, "#")
	added := shownSpelling{text, 1 << (maphash.String(s.seed, text) % 64)}
	*s.bucketLocked(url) |= added.bit
	if at := slices.Index(list, added); at >= 0 || len(list) == maxShown {
		list = slices.Delete(list, max(at, 0), max(at, 0)+1)
	}
	return append(list, added)
}

func (s *shownHeaders) bucketLocked(url string) *uint64 {
	return &s.buckets[maphash.String(s.seed, url)%shownBuckets]
}

// of returns the spellings that a URL, which ends with its #, may have.
func (s *shownHeaders) of(url string, withSelections bool) (texts []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.buckets == nil {
		return nil
	}
	bits, list := *s.bucketLocked(strings.TrimSuffix(url, "#")), s.list
	if withSelections {
		list = slices.Concat(list, s.selected)
	}
	for _, spelling := range list {
		if bits&spelling.bit != 0 {
			texts = append(texts, spelling.text)
		}
	}
	return texts
}
