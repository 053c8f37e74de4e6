package deployed

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"

	"github.com/edgecache/edgecache/fleet/link"
	"github.com/edgecache/edgecache/internal/model/ask"
	"github.com/edgecache/edgecache/internal/netio/transfer"
)

// A Leaf hears the versions from its parent, and reads their files. It is a [link.Handler].
type Leaf struct {
	inherit func(versions []byte, pushed bool) error
	current atomic.Pointer[session] // nil: there is no connection
}

type session struct {
	conn  *link.Conn
	files *transfer.Mux
	told  bool // only the calls of a handler use it
}

// NewLeaf returns a leaf that gives inherit what [Store.ForLeaves] has returned. pushed is false
// for the first call of a connection. An error ends the connection.
func NewLeaf(inherit func(versions []byte, pushed bool) error) *Leaf { return &Leaf{inherit: inherit} }

// Connected implements [link.Handler].
func (l *Leaf) Connected(conn *link.Conn) {
	s := &session{conn: conn, files: transfer.New(conn.Transfers(link.Small, link.KindModules, func(f func()) { go f() }))}
	l.current.Store(s)
}

// Received implements [link.Handler].
func (l *Leaf) Received(conn *link.Conn, frame []byte) {
	switch s := l.current.Load(); frame[0] {
	case kindVersions:
		l.hear(s, frame[1:])
	case link.KindModules:
		if err := s.files.Receive(frame); err != nil {
			conn.Close(err)
		}
	}
}

func (l *Leaf) hear(s *session, versions []byte) {
	if err := l.inherit(versions, s.told); err != nil {
		s.conn.Close(fmt.Errorf("the leaf cannot read the versions of the parent's filters: %w", err))
	}
	s.told = true
}

// Ended implements [link.Handler].
func (l *Leaf) Ended(*link.Conn, error) { l.current.Swap(nil).files.Close() }

// Open reads a file from the present parent. ctx bounds only the wait for its beginning.
func (l *Leaf) Open(ctx context.Context, file string) (io.ReadCloser, error) {
	s := l.current.Load()
	if s == nil {
		return nil, ask.ErrNoParent
	}
	body, err := s.files.Open(ctx, transfer.Request{ID: file})
	if errors.Is(err, transfer.ErrNoBody) {
		return nil, fmt.Errorf("%s does not have them", s.conn.Peer().Name)
	}
	return body, err
}
