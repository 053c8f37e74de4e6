package deployed

import (
	"bytes"
	"context"
	"io"
	"sync"

	"github.com/edgecache/edgecache/fleet/link"
	"github.com/edgecache/edgecache/internal/netio/transfer"
)

// A Store has what a parent passes on.
type Store interface {
	// ForLeaves returns the versions, or nil if the node does not know them yet. It must not wait.
	ForLeaves() []byte
	// OpenForLeaf opens a file of one of these versions.
	OpenForLeaf(ctx context.Context, file string) (io.ReadCloser, error)
}

// A Parent tells leaves the versions, and sends them their files. It is a [link.Handler].
type Parent struct {
	store   Store
	running sync.WaitGroup

	mu     sync.Mutex // protects the fields below
	leaves map[*link.Conn]*transfer.Mux
	frame  []byte // the last one that all leaves have got; nil: none
}

// NewParent returns a parent that the caller must close.
func NewParent(s Store) *Parent { return &Parent{store: s, leaves: map[*link.Conn]*transfer.Mux{}} }

// Close waits for the transfers. All connections must have ended.
func (p *Parent) Close() { p.running.Wait() }

// Changed sends the versions to all leaves, if they differ from the last ones.
func (p *Parent) Changed() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.tellLocked()
}

func (p *Parent) tellLocked() {
	versions := p.store.ForLeaves()
	if frame := append([]byte{kindVersions}, versions...); versions != nil && !bytes.Equal(frame, p.frame) {
		p.frame = frame
		for conn := range p.leaves {
			conn.Send(frame)
		}
	}
}

// Connected implements [link.Handler].
func (p *Parent) Connected(conn *link.Conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.tellLocked(); p.frame != nil {
		conn.Send(p.frame)
	}
	o := conn.Transfers(link.Bodies, link.KindModules, p.running.Go)
	o.Open = func(r transfer.Request) (io.ReadCloser, error) { return p.store.OpenForLeaf(conn.Context(), r.ID) }
	p.leaves[conn] = transfer.New(o)
}

// Received implements [link.Handler].
func (p *Parent) Received(conn *link.Conn, frame []byte) {
	p.mu.Lock()
	files := p.leaves[conn]
	p.mu.Unlock()
	if files == nil || frame[0] != link.KindModules {
		return
	}
	if err := files.Receive(frame); err != nil {
		conn.Close(err)
	}
}

// Ended implements [link.Handler].
func (p *Parent) Ended(conn *link.Conn, _ error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if files := p.leaves[conn]; files != nil {
		files.Close()
		delete(p.leaves, conn)
	}
}
