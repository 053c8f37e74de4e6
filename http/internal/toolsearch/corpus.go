package toolsearch

import (
	"maps"
	"slices"
	"sync"
	"time"
	"unsafe"

	"github.com/edgecache/edgecache/registry"
)

// A Document is that of one server or agent, as a caller may read it.
type Document struct {
	Key       registry.Key
	Bytes     []byte
	Hash      uint64 // of the content
	Rewritten bool   // by a filter, so other callers may have other content
}

// A partID names a part. New content takes the place of the old, unless it is rewritten.
type partID struct {
	key       registry.Key
	rewritten uint64
}

// A part has the entries of one document.
type part struct {
	hash          uint64
	entries       []Entry
	withheld      bool
	words, filled [fields]int // in all entries; entries with words in the field
	bytes         int

	// Corpus.mu protects these.
	number, first uint32 // of the part and its first entry, in the present postings
	used          time.Time
	selection     uint64 // the last one that it was in
}

// Memory is what pays for a corpus. The cache is one.
type Memory interface {
	registry.Charger
	MemoryLimit() int
}

const (
	shareOfMemory = 2 // a corpus takes at most this part of the memory
	keptIdle      = 15 * time.Minute
	partOverhead  = int(unsafe.Sizeof(part{})) + 128 // with its place in the map
)

// A Corpus is the index of all documents that were searched lately. All callers share
// it. Each searches a [Selection], in which the other documents have no influence.
type Corpus struct {
	read Reader

	mu         sync.Mutex // protects the fields below
	parts      map[partID]*part
	postings   *postings
	dropped    int // entries and parts that are still in the postings
	bytes      int // of the parts
	selections uint64
	charged    int
	limit      int // of the size, which the last document may exceed
}

// NewCorpus returns an empty corpus.
func NewCorpus(read Reader) *Corpus {
	return &Corpus{read: read, parts: map[partID]*part{}, postings: newPostings()}
}

// Select indexes the documents that are new or have changed, and returns a selection
// of exactly these documents. Their keys must differ. It keeps none of their bytes.
func (c *Corpus) Select(documents []Document, m Memory) *Selection {
	limit := m.MemoryLimit() / shareOfMemory
	c.mu.Lock()
	defer c.mu.Unlock()
	defer c.chargeLocked(m)
	if c.selections++; limit != c.limit {
		c.dropAllLocked(func(*part) bool { return true })
	}
	c.limit = limit
	members := c.findLocked(documents)
	c.fillLocked(documents, members)
	c.tidyLocked()
	return newSelection(c.postings, members)
}

// findLocked returns the parts that the documents have already, and drops outdated ones.
func (c *Corpus) findLocked(documents []Document) []member {
	now, members := time.Now(), make([]member, len(documents))
	for i := range documents {
		id := documents[i].id()
		if p := c.parts[id]; p != nil && p.hash == documents[i].Hash {
			members[i].part, p.used, p.selection = p, now, c.selections
		} else if p != nil {
			c.dropLocked(id)
		}
	}
	return members
}

// fillLocked adds the other documents while there is room. Parts that only others
// have selected give way, so that these decide nothing about the selection.
func (c *Corpus) fillLocked(documents []Document, members []member) {
	a, cleared := analyzer{}, false
	for i := range documents {
		if members[i].part != nil {
			continue
		}
		if c.sizeLocked() > c.limit && !cleared {
			c.dropAllLocked(func(p *part) bool { return p.selection != c.selections })
			cleared = true
		}
		if c.sizeLocked() > c.limit {
			return
		}
		members[i].part = c.addLocked(&documents[i], a)
	}
}

func (d *Document) id() partID {
	if d.Rewritten {
		return partID{d.Key, d.Hash}
	}
	return partID{key: d.Key}
}

func (c *Corpus) addLocked(d *Document, a analyzer) *part {
	drafts, withheld := c.read(d.Key.Name, d.Bytes)
	p := &part{hash: d.Hash, withheld: withheld, used: time.Now(), selection: c.selections, entries: make([]Entry, len(drafts))}
	for i := range drafts {
		p.entries[i] = drafts[i].Entry
	}
	p.bytes = partOverhead + len(d.Key.Name) + registry.SizeOf(p.entries)
	c.parts[d.id()] = p
	// One server must not take the room of all others.
	if added := c.postings.add(p, drafts, a, c.limit/2-p.bytes); added < len(drafts) {
		p.entries, p.withheld, p.bytes = nil, true, partOverhead+len(d.Key.Name)
		if added > 0 {
			c.compactLocked()
		}
	}
	c.bytes += p.bytes
	return p
}

func (c *Corpus) dropLocked(id partID) {
	p := c.parts[id]
	c.bytes -= p.bytes
	c.dropped += 1 + len(p.entries)
	delete(c.parts, id)
}

// dropAllLocked drops the parts that are due, and frees their memory.
func (c *Corpus) dropAllLocked(due func(*part) bool) {
	for id, p := range c.parts {
		if due(p) {
			c.dropLocked(id)
		}
	}
	if c.dropped > 0 {
		c.compactLocked()
	}
}

func (c *Corpus) compactLocked() {
	c.postings, c.dropped = c.postings.only(slices.Collect(maps.Values(c.parts))), 0
}

// Sweep drops the documents that nobody has selected in a long time. It does not wait
// for a Select that is under way.
func (c *Corpus) Sweep(now time.Time, m Memory) {
	if !c.mu.TryLock() {
		return
	}
	defer c.mu.Unlock()
	for id, p := range c.parts {
		if now.Sub(p.used) > keptIdle {
			c.dropLocked(id)
		}
	}
	c.tidyLocked()
	c.chargeLocked(m)
}

// tidyLocked compacts the postings once a quarter of them is dropped, so that the
// work for a change does not depend on the size of the corpus, on average.
func (c *Corpus) tidyLocked() {
	if c.dropped > (len(c.postings.shapes)+int(c.postings.parts))/4 {
		c.compactLocked()
	}
}

func (c *Corpus) sizeLocked() int { return c.bytes + c.postings.bytes }

func (c *Corpus) chargeLocked(m Memory) {
	if more := c.sizeLocked() - c.charged; more != 0 {
		c.charged += more
		m.Charge(more)
	}
}
