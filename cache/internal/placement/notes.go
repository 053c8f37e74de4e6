package placement

import (
	"sync"
	"time"

	"github.com/edgecache/edgecache/mirror/eviction"
)

// A Note is what a member has heard about its copy of a response. Without one, the copy is a last one, and only its own uses count.
type Note struct {
	Keeper uint32        // the low bits of the id of a member that has the response
	Role   eviction.Role // holds while that member keeps copies

	// Unwritten says that the copy was fetched from a peer for a client, and would displace a better one on disk.
	Unwritten bool

	MuchRead bool
	read     uint32 // Unix s
}

// Read returns when some member last read the response, as far as this one has been told.
func (n Note) Read() time.Time { return time.Unix(int64(n.read), 0) }

// Hear adds news of a read, and reports whether the other replica should have that too. own is the last use on this member.
func (n *Note) Hear(read time.Time, muchRead bool, own time.Time) (news bool) {
	const leastNews = 30 * time.Minute // reads are told once an hour
	later := read.Sub(n.Read()) > leastNews
	news = muchRead && (later || !n.MuchRead) || later && read.Sub(own) > leastNews
	if news {
		n.MuchRead = muchRead || n.MuchRead && read.Sub(n.Read()) < eviction.MuchReadFor/2
		n.read = max(n.read, uint32(max(read.Unix(), 0)))
	}
	return news
}

// Notes has notes by their [Tag]. The zero value is empty. It is safe for concurrent use, and takes no other lock.
type Notes struct {
	mu    sync.Mutex
	byTag map[uint32]Note
}

// Get returns a note, or the zero value.
func (all *Notes) Get(tag uint32) Note {
	all.mu.Lock()
	defer all.mu.Unlock()
	return all.byTag[tag]
}

// Edit changes a note.
func (all *Notes) Edit(tag uint32, edit func(*Note)) {
	all.mu.Lock()
	defer all.mu.Unlock()
	n := all.byTag[tag]
	if edit(&n); n == (Note{}) {
		delete(all.byTag, tag)
		return
	}
	if all.byTag == nil {
		all.byTag = map[uint32]Note{}
	}
	put(all.byTag, tag, n)
}
