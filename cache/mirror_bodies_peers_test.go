package cache_test

import (
	"context"
	"errors"
	"io"
	"iter"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/cache/cachetest"
	"github.com/edgecache/edgecache/internal/model/ask"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/bodies"
	"github.com/edgecache/edgecache/registry"
)

// A dripping origin answers at once, and its bodies are what the test writes.
type dripping struct {
	cachetest.Origin
	most int64

	mu      sync.Mutex
	senders []*io.PipeWriter
}

func (*dripping) Can() registry.Capabilities { return registry.Capabilities{Exact: true} }

func (o *dripping) MaxBody() int64 { return o.most }

func (o *dripping) Resume(_ context.Context, _ *registry.Record, offset int64, _ io.Reader) (io.ReadCloser, error) {
	return io.NopCloser(strings.NewReader("first second"[offset:])), nil
}

func (o *dripping) Lookup(ctx context.Context, name string, _ *registry.Record) (*registry.Record, error) {
	r, w := io.Pipe()
	o.mu.Lock()
	defer o.mu.Unlock()
	o.senders = append(o.senders, w)
	body := mirror.Body{ID: bodies.NewID(), Length: -1}
	download, err := bodies.In(ctx).Begin(bodies.Incoming{Key: registry.Key{Registry: "m", Name: name}, ID: body.ID, Body: r, Length: -1, Timeout: time.Hour, Fresh: true})
	if err != nil {
		return nil, err
	}
	defer download.Release()
	rec := mirror.WithBody(new(mirror.Options).NewRecord(name, 200, http.Header{}, nil, 0), body)
	rec.Wishes = registry.Freshness{TTL: time.Hour, StaleIfError: registry.Unsaid}
	return rec, nil
}

func (o *dripping) sent() []*io.PipeWriter {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.senders
}

func (o *dripping) mirror() cache.Registry {
	return cache.Registry{Name: "m", Type: "http", Kind: registry.KindResponse, Source: o, Origin: o, Timeout: 30 * time.Second}
}

// A bodyOwner is a cluster whose other member owns all names.
type bodyOwner struct {
	cacheOwner
	silent bool // the owner's first answer is lost
}

func (p *bodyOwner) EachCopy(ctx context.Context, a registry.Ask) iter.Seq2[registry.Copy, registry.Position] {
	return onlyCopy(p.Fetch(ctx, a))
}

func (p *bodyOwner) Fetch(ctx context.Context, a registry.Ask) (registry.Copy, registry.Position, bool) {
	if p.silent && p.asked.Add(1) == 1 {
		return registry.Copy{}, 0, false
	}
	return p.cacheOwner.Fetch(ctx, a)
}

func (p *bodyOwner) OpenBody(_ context.Context, _ string, key registry.Key, id string, offset int64) (io.ReadCloser, error) {
	if offset > 0 { // as an owner that has kept only the beginning of a body
		return io.NopCloser(iotest.ErrReader(errors.New("no more"))), nil
	}
	return p.other.OpenBody(key, id, offset)
}

// reading looks a URL up, and returns the function that waits for all of its body.
func reading(t *testing.T, c *cache.Cache) func() string {
	t.Helper()
	a, err := c.Lookup(t.Context(), &registry.Query{Registry: "m", Name: "a#", Kind: registry.KindResponse, MaxAge: -1})
	if err != nil {
		t.Fatal(err)
	}
	id := mirror.BodyOf(a.Record).ID
	if id == "" {
		return func() string { return "stored " + string(a.Record.Document) }
	}
	r, err := c.Bodies().Open(a.Record.Key, id)
	if err != nil {
		t.Fatal(err)
	}
	got := make(chan string, 1)
	go func() {
		defer r.Close()
		body, err := io.ReadAll(r)
		if err != nil {
			body = append(body, "!"...)
		}
		got <- string(body)
	}()
	return func() string { return <-got }
}

// withOwner runs a test on a member whose owner has begun to download a URL.
func withOwner(t *testing.T, own *dripping, silent bool, test func(t *testing.T, member, owner *cache.Cache, sender *io.PipeWriter)) {
	synctest.Test(t, func(t *testing.T) {
		owners, cluster := &dripping{}, &bodyOwner{silent: silent}
		cluster.other = open(t, nil, owners.mirror())
		member := open(t, func(o *cache.Options) { o.Members = cluster }, own.mirror())
		reading(t, cluster.other)
		_, _ = io.WriteString(owners.sent()[0], "first ")
		test(t, member, cluster.other, owners.sent()[0])
	})
}

func finish(sender *io.PipeWriter) {
	_, _ = io.WriteString(sender, "second")
	sender.Close()
}

func TestAMemberThatHasAskedTheOriginTooGoesOnWithTheOwnersBody(t *testing.T) {
	own := &dripping{}
	withOwner(t, own, true, func(t *testing.T, member, _ *cache.Cache, sender *io.PipeWriter) {
		body := reading(t, member)
		if _, err := own.sent()[0].Write([]byte("more")); !errors.Is(err, io.ErrClosedPipe) {
			t.Errorf("its own download goes on: %v", err)
		}
		finish(sender)
		if first, then := body(), reading(t, member)(); first != "first second" || then != "stored first second" {
			t.Errorf("%q, and then %q", first, then)
		}
	})
}

func TestAMemberGetsTheRestFromTheOriginWhenTheOwnerStops(t *testing.T) {
	own := &dripping{}
	withOwner(t, own, false, func(t *testing.T, member, owner *cache.Cache, _ *io.PipeWriter) {
		body := reading(t, member)
		synctest.Wait()
		if err := owner.Close(); err != nil {
			t.Error(err)
		}
		if got := body(); got != "first second" || len(own.sent()) > 0 {
			t.Errorf("%q after %d requests for the whole body", got, len(own.sent()))
		}
	})
}

func TestMaxBodyAlsoBoundsWhatComesFromTheOwner(t *testing.T) {
	withOwner(t, &dripping{most: 8}, false, func(t *testing.T, member, _ *cache.Cache, sender *io.PipeWriter) {
		body := reading(t, member)
		finish(sender)
		got := body()
		synctest.Wait()
		_, err := member.Lookup(t.Context(), &registry.Query{Registry: "m", Name: "a#", Kind: registry.KindResponse, MaxAge: -1, OnlyCached: true})
		if got != "first second" || err == nil {
			t.Errorf("%q, and then %v; want the body, and no entry", got, err)
		}
	})
}

func TestALeafGetsAReferenceToASlowBody(t *testing.T) {
	withOwner(t, &dripping{}, false, func(t *testing.T, _, parent *cache.Cache, sender *io.PipeWriter) {
		q := ask.Question{Key: registry.Key{Registry: "m", Name: "a#"}, Shape: parent.Bequeath(nil)[0].Shape, Timeout: time.Minute}
		if a := parent.Prepare(t.Context(), q, nil, true)(); mirror.BodyOf(a.Record).ID == "" {
			t.Errorf("the leaf gets %+v", a)
		}
		finish(sender)
	})
}

func TestNobodyJoinsADownloadThatHasStalled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		origin := &dripping{}
		c := open(t, nil, origin.mirror())
		for _, step := range []struct {
			pause    time.Duration
			requests int
		}{{0, 1}, {3 * time.Second, 1}, {time.Millisecond, 2}} {
			time.Sleep(step.pause)
			if reading(t, c); len(origin.sent()) != step.requests {
				t.Errorf("%d requests after a further %s", len(origin.sent()), step.pause)
			}
		}
	})
}
