package copies_test

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/fleet/copies"
	"github.com/edgecache/edgecache/fleet/link"
	"github.com/edgecache/edgecache/internal/model/ask"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

var bodyKey = registry.Key{Registry: "r", Name: "web"}

// A holdingCache has one body, for leaves without rules.
type holdingCache struct {
	copies.ParentCache
	body *originBody
}

func (c holdingCache) OpenBodyFor(key registry.Key, id string, offset int64, reads *registry.Reads) (io.ReadCloser, error) {
	if key != bodyKey || id != "0f" || offset != 7 || reads != nil {
		return nil, errors.New("no such body")
	}
	return c.body, nil
}

func (holdingCache) Referring(rec *registry.Record) *registry.Record { return rec }

func holding(t *testing.T) (*node, *originBody) {
	above, body := member(t, nil), &originBody{from: strings.NewReader(longBody)}
	text, _ := json.Marshal(heritage{Policy: *above.policy.Load()}) // these types always can be
	above.parent = copies.NewParent(copies.ParentOptions{Cache: holdingCache{above.Cache, body}, Stamp: func(*link.Conn) uint64 { return 0 },
		Heritage: func(*link.Rights) []byte { return text }})
	return above, body
}

func TestALeafReadsABodyFromItsNextParent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		above, held := holding(t)
		if _, err := leafOf(above, "r/other").Leaf.OpenBody(t.Context(), "", bodyKey, "0f", 7); !errors.Is(err, ask.ErrNoBody) {
			t.Errorf("a leaf whose rules forbid the key: %v", err)
		}
		leaf := leafOf(member(t, nil))
		leaf.line.Stall(true)
		time.AfterFunc(time.Second, func() { leaf.connect(above) })
		body, err := leaf.Leaf.OpenBody(t.Context(), "", bodyKey, "0f", 7)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := io.ReadAll(body); string(got) != longBody || err != nil || !held.closed.Load() {
			t.Errorf("%d of %d bytes, %v; closed: %t", len(got), len(longBody), err, held.closed.Load())
		}
		pass(time.Second)
	})
}

func TestABodyCountsAsAnAnswerUnderWayUntilItIsClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		above, _ := holding(t)
		leaf := leafOf(above)
		body, err := leaf.Leaf.OpenBody(t.Context(), "", bodyKey, "0f", 7)
		if err != nil {
			t.Fatal(err)
		}
		pass(time.Second)
		during := leaf.line.AtLeaf.Expects()
		body.Close()
		pass(time.Second)
		if after := leaf.line.AtLeaf.Expects(); !during || after {
			t.Errorf("an answer is expected while the body is open: %t; afterwards: %t", during, after)
		}
	})
}

func TestABodyEndsWithTheLeafsRights(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		above, held := holding(t)
		leaf := leafOf(above)
		body, err := leaf.Leaf.OpenBody(t.Context(), "", bodyKey, "0f", 7)
		if err != nil {
			t.Fatal(err)
		}
		leaf.line.AtParent.Close(errors.New("the token is gone"))
		got, err := io.ReadAll(body)
		if pass(2 * time.Second); len(got) > 128<<10 || err == nil || !held.closed.Load() {
			t.Errorf("%d bytes, %v; closed: %t", len(got), err, held.closed.Load())
		}
	})
}

// A referringCache answers with a record whose body it does not have.
type referringCache struct{ copies.ParentCache }

func (c referringCache) Prepare(_ context.Context, q ask.Question, _ *registry.Reads, _ bool) func() ask.Answer {
	rec := mirror.WithBody(new(mirror.Options).NewRecord(q.Name, http.StatusOK, http.Header{}, nil, 0), mirror.Body{ID: strings.Repeat("0f", 16), Length: 5 << 20})
	rec.Key, rec.Kind = q.Key, registry.KindResponse
	rec.Seal(1)
	return func() ask.Answer {
		return ask.Answer{Key: q.Key, Shape: q.Shape, Record: rec, Confirmed: c.Time(), Windows: ask.Windows{Fresh: time.Hour, Revalidate: time.Hour, Serve: time.Hour}}
	}
}

func TestRequestsPassForAWhileIfTheParentLacksTheBody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		above := member(t, nil)
		text, _ := json.Marshal(heritage{*above.policy.Load(), []cache.Inherited{{Name: "m", Type: "http", Kind: registry.KindResponse, Timeout: time.Minute}}}) // these types always can be
		above.parent = copies.NewParent(copies.ParentOptions{Cache: referringCache{above.Cache}, Stamp: func(*link.Conn) uint64 { return 0 },
			Heritage: func(*link.Rights) []byte { return text }})
		leaf := leafOf(above)
		a, err := leaf.Lookup(t.Context(), &registry.Query{Registry: "m", Kind: registry.KindResponse, Name: "page#", MaxAge: -1, Timeout: time.Minute})
		if err != nil || mirror.Status(a.Record) != 0 || a.TTL > time.Minute {
			t.Errorf("%+v, %v; want a marker that ends soon", a, err)
		}
	})
}

func TestASharedBodyIsCompressedAndAClientsOwnIsNot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		above, _ := holding(t)
		leaf := leafOf(above)
		shared, err := leaf.Leaf.OpenBody(t.Context(), "", bodyKey, "0f", 7)
		if err != nil {
			t.Fatal(err)
		}
		if n, err := io.CopyN(io.Discard, shared, 100_000); err != nil || leaf.line.Bytes() > 10_000 {
			t.Errorf("%d shared bytes take %d, %v", n, leaf.line.Bytes(), err)
		}
		own, _, other := handedDown(t, strings.NewReader(longBody))
		if n, err := io.CopyN(io.Discard, own.Body, 100_000); err != nil || other.line.Bytes() < 100_000 {
			t.Errorf("%d private bytes take %d, %v", n, other.line.Bytes(), err)
		}
		shared.Close()
		own.Body.Close()
		pass(time.Second)
	})
}
