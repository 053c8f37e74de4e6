package cache

import (
	"context"
	"io"
	"sync"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/bodies"
	"github.com/edgecache/edgecache/registry"
)

// A transfer is the body of a record that another node sends, or else the origin. If that breaks off,
// the transfer goes on from where it can, because the clients would not have depended on that node without
// the cache.
type transfer struct {
	*mirrors
	cluster bodyCluster // nil: no other node has the body
	up      *upstream
	id      string // of the download here
	rec     *registry.Record
	from    string
	ctx     context.Context // has the ticket of the flight, and ends with Close
	cancel  context.CancelFunc

	at, resumedAt int64

	mu   sync.Mutex // Close reads body, and Read changes it
	body io.ReadCloser
}

func (ms *mirrors) newTransfer(ctx context.Context, u *upstream, rec *registry.Record, r *reply, offset int64) *transfer {
	t := &transfer{mirrors: ms, up: u, id: mirror.BodyOf(rec).ID, rec: rec, from: r.from, at: offset, resumedAt: -1}
	if r.copied {
		t.cluster, _ = ms.opts.Cluster.(bodyCluster)
	}
	t.ctx, t.cancel = context.WithCancel(context.WithoutCancel(ctx))
	return t
}

func (t *transfer) Read(p []byte) (int, error) {
	n, err := t.body.Read(p)
	t.at += int64(n)
	if err == nil || err == io.EOF || t.ctx.Err() != nil {
		return n, err
	}
	if stuck := t.at == t.resumedAt; stuck {
		if t.cluster == nil || t.up.heir != nil {
			return n, err
		}
		t.cluster = nil // the member has only a beginning, so the origin is next
	}
	t.resumedAt = t.at
	if !t.goOn() {
		return n, err
	}
	return n, nil
}

// goOn replaces a body that has broken off, and reports whether it could.
func (t *transfer) goOn() bool {
	if t.up.heir == nil && t.bodies.IsUnread(t.id) { // a mere copy is not worth a request to the origin
		return false
	}
	var before io.Reader
	_, packed := t.rec.Metadata.Get("Content-Encoding") // the other node may have found that it is cut
	if own, err := t.bodies.Open(t.rec.Key, t.id); err == nil {
		defer own.Close()
		if !packed {
			before = io.LimitReader(own, t.at)
		}
	}
	rest, err := t.resume(before)
	if err != nil {
		return false
	}
	t.body.Close()
	t.mu.Lock()
	t.body = rest
	t.mu.Unlock()
	if t.ctx.Err() != nil {
		rest.Close()
		return false
	}
	if before != nil {
		_, _ = rest.Read(nil) // it reads before now, and repeats an error
	}
	return true
}

func (t *transfer) Close() error {
	t.cancel()
	t.mu.Lock()
	body := t.body
	t.mu.Unlock()
	return body.Close()
}

// open asks the other node for the rest. A leaf has nobody else to turn to, and may have to wait for its link.
func (t *transfer) open(ctx context.Context) (io.ReadCloser, error) {
	if t.cluster == nil {
		return nil, bodies.ErrMissing
	}
	patience := t.up.silencePatience()
	if t.up.heir != nil {
		patience = t.up.Timeout
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	return t.cluster.OpenBody(ctx, t.from, t.rec.Key, mirror.BodyOf(t.rec).ID, t.at)
}

func (t *transfer) resume(before io.Reader) (io.ReadCloser, error) {
	rest, err := t.open(t.ctx)
	if err == nil {
		return rest, nil
	}
	ctx, cancel := context.WithTimeout(t.ctx, t.up.Timeout)
	defer cancel()
	if origin, ok := t.up.Source.(bodySource); ok {
		return origin.Resume(ctx, t.rec, t.at, before)
	}
	via, ok := t.up.mirror.route.(parentRoute)
	if !ok {
		return nil, err
	}
	// The next parent gets the body from a member or the origin when it is asked for the record.
	a, failed := via.ask(ctx, t.up, t.up.question(ctx, t.rec.Key))
	if failed != nil || !mirror.SameBytes(t.rec, a.Record) {
		return nil, err
	}
	t.rec = a.Record
	return t.open(ctx)
}

// restOf returns the way to the rest of a reply's body for each reader, in case this node cannot keep it.
func (ms *mirrors) restOf(ofFlight context.Context, u *upstream, r *reply) bodies.Rest {
	rec, from := unsealed(r.rec), &reply{copied: r.copied, from: r.from}
	return func(ctx context.Context, offset int64, before io.Reader) (io.ReadCloser, error) {
		t := ms.newTransfer(ofFlight, u, rec, from, offset)
		defer context.AfterFunc(ctx, t.cancel)()
		var err error
		t.body, err = t.resume(before)
		if err != nil {
			t.cancel()
			return nil, err
		}
		return t, nil
	}
}
