package copies_test

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// An origin gives its present body, with a header that changes at each request.
type origin struct {
	body  atomic.Pointer[[]byte]
	calls atomic.Int64
}

func (o *origin) change(length int) { o.body.Store(new([]byte(incompressible(length)))) }

func (o *origin) Lookup(_ context.Context, name string, _ *registry.Record) (*registry.Record, error) {
	rec := new(mirror.Options).NewRecord(name, http.StatusOK, http.Header{"Call": {strconv.FormatInt(o.calls.Add(1), 10)}}, *o.body.Load(), 0)
	rec.Wishes = registry.Freshness{TTL: 20 * time.Second}
	return rec, nil
}

func (*origin) Can() registry.Capabilities { return registry.Capabilities{Exact: true} }

func (o *origin) member(t *testing.T) *node {
	return member(t, nil, cache.Registry{Name: "m", Type: "http", Kind: registry.KindResponse, Source: o, Timeout: 30 * time.Second})
}

// page returns the response that a client of a mirror gets, and its body.
func (n *node) page() (registry.Answer, []byte) {
	n.t.Helper()
	a, err := n.Lookup(n.t.Context(), &registry.Query{Registry: "m", Kind: registry.KindResponse, Name: "page#", MaxAge: -1, Timeout: 30 * time.Second})
	if err != nil {
		n.t.Fatal(err)
	}
	ref := mirror.BodyOf(a.Record)
	if ref.ID == "" {
		return a, a.Record.Document
	}
	arriving, err := n.OpenBodyFor(a.Record.Key, ref.ID, 0, nil)
	if err != nil {
		n.t.Fatal(err)
	}
	defer arriving.Close()
	body, err := io.ReadAll(arriving)
	if err != nil {
		n.t.Fatal(err)
	}
	return a, body
}

func TestALongResponseStreamsAndCrossesEachLinkOnlyOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := new(origin)
		site := narrowLeafOf(o.member(t))
		shop := leafOf(site)
		for range 2 {
			o.change(minuteOfBytes)
			if _, body := shop.page(); !bytes.Equal(body, *o.body.Load()) {
				t.Fatalf("another body, of %d bytes", len(body))
			}
			before := site.line.Bytes() + shop.line.Bytes()
			for range 3 {
				pass(25 * time.Second)
				a, body := shop.page()
				call, _ := a.Record.Metadata.Get("Call")
				if a.Stale || call != strconv.FormatInt(o.calls.Load(), 10) || !bytes.Equal(body, *o.body.Load()) {
					t.Fatalf("stale: %t, call %s of %d, %d bytes", a.Stale, call, o.calls.Load(), len(body))
				}
			}
			pass(25 * time.Second)
			if sent := site.line.Bytes() + shop.line.Bytes() - before; sent > 5000 {
				t.Errorf("%d bytes for an unchanged body", sent)
			}
		}
	})
}

func TestALeafGetsTheBodyOfAResponseThatItsParentHasReplacedSince(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := new(origin)
		o.change(20_000)
		first, m := *o.body.Load(), o.member(t)
		leaf := (&node{t: t, delay: time.Second}).asLeaf()
		leaf.connect(m)
		time.AfterFunc(1500*time.Millisecond, func() {
			o.change(20_000)
			m.invalidate(registry.ModeHard, "page#")
			m.page()
		})
		if _, body := leaf.page(); !bytes.Equal(body, first) {
			t.Errorf("another body, of %d bytes", len(body))
		}
		pass(5 * time.Second)
	})
}
