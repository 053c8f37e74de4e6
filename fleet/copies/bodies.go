package copies

import (
	"context"
	"errors"
	"io"
	"sync"

	"github.com/edgecache/edgecache/fleet/link"
	"github.com/edgecache/edgecache/internal/model/ask"
	"github.com/edgecache/edgecache/internal/netio/transfer"
	"github.com/edgecache/edgecache/registry"
)

// OpenBody reads the body to which an answer refers, from the present parent. It returns when the
// parent has said that it has the body, and ctx bounds only this wait. Read returns io.EOF only at
// the end of a whole body. Close may be called during a Read.
func (l *Leaf) OpenBody(ctx context.Context, _ string, key registry.Key, id string, offset int64) (io.ReadCloser, error) {
	for {
		s, err := l.awaitSession(ctx)
		if err != nil {
			return nil, err
		}
		done := s.conn.Expect()
		body, err := s.bodies.Open(ctx, transfer.Request{Key: key, ID: id, Offset: offset})
		if err == nil {
			return expectedBody{body, sync.OnceFunc(done)}, nil
		}
		done()
		if errors.Is(err, transfer.ErrNoBody) {
			return nil, ask.ErrNoBody
		}
		if s.conn.Context().Err() == nil {
			return nil, err
		}
		l.lose(s)
	}
}

// An expectedBody counts as an answer under way until it is closed. So a leaf that moves to another
// parent lets it arrive first, because after a purge nobody else may have that version.
type expectedBody struct {
	io.ReadCloser
	done func()
}

func (b expectedBody) Close() error {
	b.done()
	return b.ReadCloser.Close()
}

// bodiesUp returns a leaf's end of the transfers on a connection.
func bodiesUp(conn *link.Conn) *transfer.Mux {
	return transfer.New(conn.Transfers(link.Small, link.KindBodies, func(f func()) { go f() }))
}

// bodiesDown returns the parent's end.
func (p *Parent) bodiesDown(conn *link.Conn) *transfer.Mux {
	o := conn.Transfers(link.Bodies, link.KindBodies, p.running.Go)
	o.Open = func(r transfer.Request) (io.ReadCloser, error) {
		return p.opts.Cache.OpenBodyFor(r.Key, r.ID, r.Offset, conn.Rights().Reads)
	}
	return transfer.New(o)
}
