package cache_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

func values(name string, s registry.Source) cache.Registry {
	r := unwatched(name, s)
	r.Kind = registry.KindValue
	return r
}

func setTo(name, value string) *registry.WriteQuery {
	return &registry.WriteQuery{Key: registry.Key{Name: name}, Write: registry.Write{Value: []byte(value)}}
}

func TestAWriteGoesWhereALookupWouldAskFirst(t *testing.T) {
	writer := func(prefix string, readOnly bool) *registrytest.FakeWriter {
		w := registrytest.NewFakeWriter("fake")
		w.Prefix, w.ReadOnly = prefix, readOnly
		return w
	}
	files, asked, rest := values("files", registrytest.NewFake("files")), values("users", writer("user:", false)), writer("", false)
	files.Services, asked.Services, asked.Ask = []string{"file:*"}, []string{"u*"}, "user:{name}"
	c := open(t, nil, unwatched("services", writer("", false)), files, values("fixed", writer("fixed:", true)), asked, values("rest", rest))
	for _, test := range []struct{ name, in, reads, limit, want string }{
		{name: "u1", want: "users"},
		{name: "other", want: "rest"},
		{name: "u1", in: "rest", want: "rest"},
		{name: "u1", reads: "rest/u*", want: "rest"},
		{name: "u1", limit: "users", want: "users"},
		{name: "file:1", want: "no writes are taken by registry files, which answers for this name; to write to rest, name that registry"},
		{name: "fixed:1", reads: "fixed", want: "no writes are taken by registry fixed; one of type redis"},
		{name: "web", in: "services", want: "registry services does not cover this name as a value"},
		{name: "other", in: "users", want: "registry users does not cover"},
		{name: "u1", in: "none", want: "no such registry"},
		{name: "u1", in: "users", reads: "rest", want: `no such registry: "users"; there are rest`},
		{name: "u1", reads: "*/u2", want: "the token may not write this name"},
		{name: "u1", limit: "rest", want: "the token may not write this name: it is in users"},
	} {
		q := setTo(test.name, "new")
		q.Registry, q.Registries = test.in, strings.Fields(test.limit)
		q.Reads, _ = registry.ParseReads(strings.Fields(test.reads))
		out, err := c.Write(t.Context(), q)
		if err != nil {
			if !strings.Contains(test.want, " ") || !strings.Contains(err.Error(), test.want) {
				t.Errorf("%+v: %v", test, err)
			}
			continue
		}
		a, err := c.Lookup(t.Context(), &registry.Query{Name: test.name, Registry: test.in, Kind: registry.KindValue, Reads: q.Reads, MaxAge: -1})
		if out.Registry != test.want || err != nil || a.Record.Key.Registry != test.want || a.Record.Hash() != out.Hash {
			t.Errorf("%+v: written to %s; the lookup gives %s", test, out.Registry, describe(a, err))
		}
	}
	if _, err := rest.Lookup(t.Context(), "file:1", nil); !errors.Is(err, registry.ErrNotFound) {
		t.Errorf("a refused write was made: %v", err)
	}
}

func TestAWriteInvalidatesWheneverItMayBeMade(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := registrytest.NewFakeWriter("users")
		c := open(t, nil, values("users", w))
		first, _ := c.Write(t.Context(), setTo("a", "1"))
		gone, leave := context.WithCancel(t.Context())
		defer leave()
		for i, step := range []struct {
			hashes []uint64
			around func(write func() error) error
			err    error
			want   string
		}{
			{hashes: []uint64{}, err: registry.ErrCondition, want: "1"},
			{hashes: []uint64{1, first.Hash}, want: "3"},
			{hashes: []uint64{first.Hash}, err: registry.ErrCondition, want: "3"},
			{around: func(func() error) error { return errors.New("down") }, err: registry.ErrWriteFailed, want: "3"},
			{around: func(write func() error) error { return errors.Join(write(), registry.ErrWriteUnknown) }, err: registry.ErrWriteUnknown, want: "6"},
			{around: func(write func() error) error { leave(); return write() }, want: "7"},
		} {
			w.Around(step.around)
			q := setTo("a", fmt.Sprint(i+2))
			q.IfHash = step.hashes
			_, err := c.Write(gone, q)
			a, failed := c.Lookup(t.Context(), query("a"))
			if !errors.Is(err, step.err) || failed != nil || a.Stale || string(a.Record.Document) != step.want {
				t.Fatalf("step %d: %v, want %v; then %+v, %v, want %s", i, err, step.err, a, failed, step.want)
			}
		}
		if got, want := c.Stats().Writes, (cache.WriteStats{Done: 3, Conflict: 2, Failed: 1, Unknown: 1}); got != want {
			t.Errorf("%+v, want %+v", got, want)
		}
	})
}

func TestAWriteAfterAnOutageIsReadBackAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := registrytest.NewFakeWriter("users")
		c := open(t, nil, values("users", w))
		_, _ = c.Write(t.Context(), setTo("a", "old"))
		now := query("a")
		now.MaxAge = 0
		_, _ = c.Lookup(t.Context(), now)
		w.SetError(io.EOF)
		time.Sleep(time.Second)
		if _, err := c.Lookup(t.Context(), now); !errors.Is(err, registry.ErrTooOld) || strings.Count(err.Error(), "too old") != 1 {
			t.Fatalf("in the outage: %v", err)
		}
		w.SetError(nil)
		if _, err := c.Write(t.Context(), setTo("a", "new")); err != nil {
			t.Fatal(err)
		}
		if a, err := c.Lookup(t.Context(), query("a")); err != nil || a.Stale || string(a.Record.Document) != "new" {
			t.Errorf("after the write: %s", describe(a, err))
		}
	})
}

func TestAWriteInvalidatesItsValueInEachRegistryOnThatServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := registrytest.NewFakeWriter("fake")
		asked := values("asked", w)
		asked.Ask = "user:{name}"
		c := open(t, nil, asked, values("all", &registrytest.FakeWriter{Fake: w.Fake}), values("apart", registrytest.NewFakeWriter("apart")))
		keys := []registry.Key{{Registry: "asked", Name: "1"}, {Registry: "all", Name: "user:1"}}
		apart := &registry.Query{Registry: "apart", Name: "user:1", MaxAge: -1}
		other := setTo(apart.Name, "other")
		other.Registry = apart.Registry
		_, _ = c.Write(t.Context(), other)
		_, _ = c.Lookup(t.Context(), apart)
		for i := range 3 {
			q := setTo("", fmt.Sprint(i))
			q.Key = keys[i%2]
			if _, err := c.Write(t.Context(), q); err != nil {
				t.Fatal(err)
			}
			for _, key := range keys {
				if a, err := c.Lookup(t.Context(), &registry.Query{Registry: key.Registry, Name: key.Name, MaxAge: -1}); err != nil || string(a.Record.Document) != fmt.Sprint(i) {
					t.Errorf("%s after write %d to %s: %s", key, i, q.Key, describe(a, err))
				}
			}
		}
		if a, err := c.Lookup(t.Context(), apart); err != nil || !a.Hit {
			t.Errorf("the value on another server was invalidated: %s", describe(a, err))
		}
	})
}

// A slowJournal holds each invalidation until the test lets it pass.
type slowJournal struct {
	cache.Journal // nil: the test needs no more of it
	pass          chan struct{}

	mu  sync.Mutex // protects seq
	seq uint64
}

func (j *slowJournal) Append(_ context.Context, inv *registry.Invalidation, _ registry.Applied) error {
	j.mu.Lock()
	j.seq++
	inv.Origin, inv.Epoch, inv.Seq = 1, 1, j.seq
	j.mu.Unlock()
	<-j.pass
	return nil
}

func (*slowJournal) Generations(func(registry.Selector, registry.Mode, registry.Position)) error {
	return nil
}

func (*slowJournal) Position() registry.Position { return 0 }

func TestConcurrentWritesShareAnInvalidation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := &slowJournal{pass: make(chan struct{})}
		c := open(t, func(o *cache.Options) { o.Journal = j }, values("users", registrytest.NewFakeWriter("users")))
		const writes = 1100
		var writers sync.WaitGroup
		for i := range writes {
			name := fmt.Sprint("user:", i)
			_, _ = c.Lookup(t.Context(), query(name)) // the absence is fresh now
			writers.Go(func() {
				if _, err := c.Write(t.Context(), setTo(name, "new")); err != nil {
					t.Error(err)
				} else if a, err := c.Lookup(t.Context(), query(name)); err != nil {
					t.Errorf("%s after its write: %s", name, describe(a, err))
				}
			})
			synctest.Wait()
		}
		close(j.pass)
		writers.Wait()
		if got := c.Stats().Invalidations; got != 3 {
			t.Errorf("%d invalidations, want 3: of the first write, of the next 1000, and of the rest", got)
		}
	})
}

func TestNoOutageBringsBackWhatAWriteHasDeletedOrReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := registrytest.NewFakeWriter("users")
		c := open(t, nil, values("users", w))
		deletion := setTo("deleted", "")
		deletion.Delete = true
		for _, q := range []*registry.WriteQuery{deletion, setTo("replaced", "new")} {
			w.SetError(nil)
			_, _ = c.Write(t.Context(), setTo(q.Name, "old"))
			_, _ = c.Lookup(t.Context(), query(q.Name))
			time.Sleep(5 * time.Second)
			if _, err := c.Write(t.Context(), q); err != nil {
				t.Fatal(err)
			}
			w.SetError(io.EOF)
			if a, err := c.Lookup(t.Context(), query(q.Name)); err == nil {
				t.Errorf("%s: %q is served", q.Name, a.Record.Document)
			}
		}
	})
}

func TestUnansweredWritesShowAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := registrytest.NewFakeWriter("users")
		c := open(t, nil, values("users", w))
		time.Sleep(time.Second)
		for _, step := range []struct {
			err  error
			want string
		}{{err: registry.ErrTooLarge, want: "up"}, {err: io.EOF, want: "down"}} {
			w.Around(func(func() error) error { return step.err })
			for _, name := range []string{"a", "b", "c"} {
				_, _ = c.Write(t.Context(), setTo(name, "1"))
			}
			if r := c.Registries()[0]; r.State != step.want || r.Breaker != "closed" {
				t.Errorf("after %v: %+v, want %s with a closed breaker", step.err, r, step.want)
			}
		}
	})
}
