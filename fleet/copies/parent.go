package copies

import (
	"context"
	"hash/maphash"
	"io"
	"sync"
	"time"

	"github.com/edgecache/edgecache/fleet/link"
	"github.com/edgecache/edgecache/internal/model/ask"
	"github.com/edgecache/edgecache/internal/netio/wire"
	"github.com/edgecache/edgecache/registry"
)

// A ParentCache is the cache of a member, or of a leaf that has leaves.
type ParentCache interface {
	Time() time.Duration
	Prepare(ctx context.Context, q ask.Question, reads *registry.Reads, wait bool) (read func() ask.Answer)
	Held(key registry.Key, reads *registry.Reads) (a ask.Answer, may, ok bool)
	InMemory(registry.Key) *registry.Record
	Tell(func(ask.News))
	Referring(*registry.Record) *registry.Record
	// OpenBodyFor returns a body to which a record refers. Closing it ends a Read.
	OpenBodyFor(key registry.Key, id string, offset int64, reads *registry.Reads) (io.ReadCloser, error)
}

// ParentOptions configure a [Parent].
type ParentOptions struct {
	Cache ParentCache
	// Stamp is that of package lease.
	Stamp func(*link.Conn) uint64
	// Heritage returns what a leaf with these rights must know of the registries, or nil if this
	// node does not know yet. The parent calls it again after [Parent.Reloaded].
	Heritage func(*link.Rights) []byte
}

// A Parent answers the questions of leaves, and pushes changes to them. It is a [link.Handler].
type Parent struct {
	opts    ParentOptions
	seed    maphash.Seed
	running sync.WaitGroup
	bases   *bases

	mu       sync.RWMutex // protects the field below
	children map[*link.Conn]*child

	newsMu    sync.Mutex // protects the fields below
	news      newsSet
	spreading bool
	closed    bool
}

// NewParent returns a parent that hears of the cache's changes from now on.
func NewParent(o ParentOptions) *Parent {
	p := &Parent{opts: o, seed: maphash.MakeSeed(), bases: newBases(), children: map[*link.Conn]*child{}}
	o.Cache.Tell(p.hear)
	return p
}

// Close waits for what the parent has started. All connections must have ended.
func (p *Parent) Close() {
	p.newsMu.Lock()
	p.closed = true
	p.newsMu.Unlock()
	p.running.Wait()
}

// Reloaded sends each leaf its heritage, if that has changed.
func (p *Parent) Reloaded() {
	p.mu.RLock()
	defer p.mu.RUnlock()
	for _, c := range p.children {
		c.reloaded()
	}
}

// Connected implements [link.Handler].
func (p *Parent) Connected(conn *link.Conn) {
	c := &child{parent: p, conn: conn, turn: make(chan struct{}, 1), bodies: p.bodiesDown(conn)}
	p.mu.Lock()
	p.children[conn] = c
	p.mu.Unlock()
	c.reloaded()
}

// Ended implements [link.Handler].
func (p *Parent) Ended(conn *link.Conn, _ error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.children[conn].bodies.Close()
	p.bases.end(&p.children[conn].holds)
	delete(p.children, conn)
}

// Received implements [link.Handler].
func (p *Parent) Received(conn *link.Conn, frame []byte) {
	p.mu.RLock()
	c := p.children[conn]
	p.mu.RUnlock()
	var err error
	switch kind, body := frame[0], frame[1:]; kind {
	case kindQuestions, kindRequest:
		err = c.takeQuestions(kind, body)
	case kindLacks:
		r := wire.Read(body)
		p.bases.lacks(&c.holds, readKey(&r))
		err = garbled(&r)
	case link.KindBodies:
		err = c.bodies.Receive(frame)
	}
	if err != nil {
		conn.Close(err)
	}
}

// These bound the news that wait: to be spread, and to be sent to one leaf.
const mostNews, mostNewsOfLeaf = 65536, 256

// A newsSet has each piece of news once. If there are too many, they become the news that
// everything may have changed.
type newsSet map[ask.News]struct{}

// add returns what it has added.
func (s *newsSet) add(n ask.News, most int) ask.News {
	if len(*s) >= most {
		*s, n = nil, ask.News{}
	}
	if *s == nil {
		*s = newsSet{}
	}
	(*s)[n] = struct{}{}
	return n
}

// hear is called with locks of the cache held, so a goroutine goes through the leaves.
func (p *Parent) hear(n ask.News) {
	p.newsMu.Lock()
	defer p.newsMu.Unlock()
	if p.closed {
		return
	}
	if p.news.add(n, mostNews); !p.spreading {
		p.spreading = true
		p.running.Go(p.spread)
	}
}

func (p *Parent) spread() {
	for {
		p.newsMu.Lock()
		news := p.news
		p.news, p.spreading = nil, news != nil
		p.newsMu.Unlock()
		if news == nil {
			return
		}
		for n := range news {
			hash := p.hash(n)
			p.mu.RLock()
			for _, c := range p.children {
				c.hear(n, hash)
			}
			p.mu.RUnlock()
		}
	}
}

func (p *Parent) hash(n ask.News) uint64 { return maphash.Comparable(p.seed, n) }

// An interest is a Bloom filter of what a leaf has asked for. With 10 000 names, one in a hundred
// of the other changes is pushed too, and the leaf drops it.
type interest [2048]uint64

const interestBits = 17

func (f *interest) add(hash uint64) {
	for range 3 {
		f[hash>>6%uint64(len(f))] |= 1 << (hash % 64)
		hash >>= interestBits
	}
}

func (f *interest) has(hash uint64) bool {
	for range 3 {
		if f[hash>>6%uint64(len(f))]&(1<<(hash%64)) == 0 {
			return false
		}
		hash >>= interestBits
	}
	return true
}
