package upstream_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"go.uber.org/goleak"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/upstream"
	"github.com/edgecache/edgecache/registry"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// A rig is a source with an origin on the loopback.
type rig struct {
	*upstream.Source
	t       *testing.T
	options mirror.Options

	mu      sync.Mutex // protects the fields below
	handler http.HandlerFunc
	seen    []*http.Request
}

func newRig(t *testing.T, change func(*mirror.Options)) *rig {
	t.Helper()
	r := &rig{t: t, options: mirror.Defaults(), handler: func(http.ResponseWriter, *http.Request) {}}
	origin := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		r.mu.Lock()
		r.seen = append(r.seen, req)
		handler := r.handler
		r.mu.Unlock()
		handler(w, req)
	}))
	r.options.Address, r.options.Listen = origin.URL, "127.0.0.1:0"
	if change != nil {
		change(&r.options)
	}
	r.options = r.options.WithDefaults()
	var err error
	if r.Source, err = upstream.New(r.options); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		r.Close()
		origin.CloseClientConnections()
		origin.Close()
	})
	return r
}

func (r *rig) handle(h http.HandlerFunc) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.handler = h
}

// answer sets the origin's response. Its header has "|" between the lines.
func (r *rig) answer(status int, header, body string) {
	r.handle(func(w http.ResponseWriter, _ *http.Request) {
		for name, lines := range headerOf(header) {
			w.Header()[name] = lines
		}
		w.WriteHeader(status)
		io.WriteString(w, body)
	})
}

// answerRaw makes the origin write these bytes, and close the connection.
func (r *rig) answerRaw(text string) {
	r.handle(func(w http.ResponseWriter, _ *http.Request) {
		conn, buf, _ := http.NewResponseController(w).Hijack()
		defer conn.Close()
		buf.WriteString(text)
		buf.Flush()
	})
}

func (r *rig) requests() []*http.Request {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.seen
}

func (r *rig) last() *http.Request { all := r.requests(); return all[len(all)-1] }

// A result is what a lookup brings the cache and its client.
type result struct {
	rec  *registry.Record
	head *mirror.Head
	err  error
	own  *http.Response
}

// lookup asks as the cache does for a client with this header: its context ends with the call.
func (r *rig) lookup(name, header string, have *registry.Record) (got result) {
	ctx, cancel := context.WithCancel(r.t.Context())
	defer cancel()
	ctx, ticket := r.options.NewTicket(ctx, name, sent(headerOf(header)))
	got.rec, got.err = r.Lookup(ctx, name, have)
	if got.head = (&mirror.Head{}); got.rec != nil {
		got.head = r.options.Head(got.rec)
	}
	if got.own = ticket.Take(); got.own != nil {
		r.t.Cleanup(func() { got.own.Body.Close() })
	}
	return got
}

// ownBody returns the status and the body that only the client has got.
func (g result) ownBody() string {
	if g.own == nil {
		return "none"
	}
	body, err := io.ReadAll(g.own.Body)
	if err != nil {
		return err.Error()
	}
	return fmt.Sprintf("%d %s", g.own.StatusCode, body)
}

func headerOf(text string) http.Header {
	h := http.Header{}
	for line := range strings.SplitSeq(text, "|") {
		if name, value, ok := strings.Cut(line, ": "); ok {
			h.Add(name, value)
		}
	}
	return h
}

// sent returns the headers of a client.
func sent(h http.Header) (fields mirror.Fields) {
	for name, lines := range h {
		for _, line := range lines {
			fields = append(fields, mirror.Field{Name: name, Value: line})
		}
	}
	return fields
}
