package copies_test

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/fleet/copies"
	"github.com/edgecache/edgecache/fleet/link"
	"github.com/edgecache/edgecache/internal/model/ask"
	"github.com/edgecache/edgecache/registry"
)

// An originBody counts what the parent does with it.
type originBody struct {
	from   io.Reader
	read   atomic.Int64
	closed atomic.Bool
}

func (b *originBody) Read(p []byte) (int, error) {
	n, err := b.from.Read(p)
	b.read.Add(int64(n))
	return n, err
}

func (b *originBody) Close() error { b.closed.Store(true); return nil }

// A givingCache fetches one response for each question.
type givingCache struct {
	copies.ParentCache
	resp *http.Response
}

func (c givingCache) Prepare(_ context.Context, q ask.Question, _ *registry.Reads, wait bool) func() ask.Answer {
	if !wait {
		return nil
	}
	q.Own(c.resp)
	return func() ask.Answer { return ask.Answer{Key: q.Key, Failure: &ask.Failure{}} }
}

// handedDown returns the response that a leaf gets for one with this body at its parent.
func handedDown(t *testing.T, from io.Reader) (got *http.Response, body *originBody, leaf *node) {
	t.Helper()
	body = &originBody{from: from}
	sent := &http.Response{StatusCode: 403, ContentLength: -1, Header: http.Header{"Link": {"<a>", "<b>"}}, Body: body}
	above := member(t, nil)
	text, _ := json.Marshal(heritage{Policy: *above.policy.Load()}) // these types always can be
	above.parent = copies.NewParent(copies.ParentOptions{Cache: givingCache{above.Cache, sent}, Stamp: func(*link.Conn) uint64 { return 0 },
		Heritage: func(*link.Rights) []byte { return text }})
	leaf = leafOf(above)
	_, err := leaf.Ask(t.Context(), ask.Question{Key: registry.Key{Registry: "r", Name: "a#"}, Headers: "Via:a\n", Own: func(resp *http.Response) { got = resp }})
	if err != nil || got == nil || got.StatusCode != sent.StatusCode || got.ContentLength != sent.ContentLength || !reflect.DeepEqual(got.Header, sent.Header) {
		t.Fatalf("the leaf has got %+v, %v; want %+v", got, err, sent)
	}
	return got, body, leaf
}

var longBody = strings.Repeat("0123456789", 300_000)

func TestAClientsOwnResponseComesDownAtThePaceOfThatClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		got, body, _ := handedDown(t, strings.NewReader(longBody))
		if pass(time.Second); body.read.Load() != 128<<10 {
			t.Errorf("the parent has read %d bytes ahead, want 128 KiB", body.read.Load())
		}
		data, err := io.ReadAll(got.Body)
		if pass(time.Second); string(data) != longBody || err != nil || !body.closed.Load() {
			t.Errorf("%d of %d bytes, %v; closed: %t", len(data), len(longBody), err, body.closed.Load())
		}
	})
}

func TestAnOwnResponseThatEndsEarlyFailsAtTheLeafAndIsClosedAtTheParent(t *testing.T) {
	for name, end := range map[string]func(*http.Response, *node){
		"the origin breaks off": nil,
		"the client leaves":     func(got *http.Response, _ *node) { got.Body.Close() },
		"the link ends":         func(_ *http.Response, leaf *node) { leaf.line.Close() },
	} {
		synctest.Test(t, func(t *testing.T) {
			var from io.Reader = strings.NewReader(longBody)
			if end == nil {
				from = io.MultiReader(strings.NewReader("half"), iotest.ErrReader(errors.New("reset")))
			}
			got, body, leaf := handedDown(t, from)
			if end != nil {
				end(got, leaf)
			}
			_, err := io.ReadAll(got.Body)
			if pass(time.Second); err == nil || !body.closed.Load() {
				t.Errorf("%s: the leaf's error is %v; closed: %t", name, err, body.closed.Load())
			}
		})
	}
}
