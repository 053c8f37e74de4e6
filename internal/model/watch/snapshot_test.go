package watch_test

import (
	"context"
	"errors"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/internal/model/watch"
	"github.com/edgecache/edgecache/registry"
)

// A numbered is a snapshot whose documents are the numbers of their downloads.
type numbered struct {
	*watch.Snapshot[int]
	downloads int
}

func newNumbered() *numbered { return &numbered{Snapshot: watch.NewSnapshot[int](context.Cause)} }

func (n *numbered) lookUp(ctx context.Context, name string) int {
	need := watch.Need[int]{Name: name, Sole: true, Reuse: func(*int) bool { return name != "absent" }}
	got, err := n.Get(ctx, need, func(context.Context) (*int, error) {
		n.downloads++
		return new(n.downloads), nil
	})
	if err != nil {
		return 0
	}
	return *got
}

func hang(ctx context.Context) (*int, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

func TestOneDownloadAnswersForAllNamesWithItsAge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, began := newNumbered(), time.Now()
		n.lookUp(t.Context(), "first")
		time.Sleep(3 * time.Second)
		for i := range 10_000 {
			ctx, meter := registry.MeterAge(t.Context())
			ctx, spared := registry.Sparing(ctx)
			if got := n.lookUp(ctx, strconv.Itoa(i)); got != 1 || !spared() || !meter.Read().Asked.Equal(began) {
				t.Fatalf("name %d: download %d, spared %t, %+v", i, got, spared(), meter.Read())
			}
		}
		early := n.Trim()
		if time.Sleep(time.Minute); early || !n.Trim() || n.Last() != nil {
			t.Errorf("freed early: %t; kept: %v", early, n.Last())
		}
	})
}

func TestWhatNeedsANewDownload(t *testing.T) {
	for what, ask := range map[string]func(context.Context, *numbered) int{
		"the same name":    func(ctx context.Context, n *numbered) int { return n.lookUp(ctx, "web") },
		"an absence":       func(ctx context.Context, n *numbered) int { return n.lookUp(ctx, "absent") },
		"the latest state": func(ctx context.Context, n *numbered) int { return n.lookUp(registry.ReadThrough(ctx), "db") },
		"no meter":         func(_ context.Context, n *numbered) int { return n.lookUp(context.Background(), "db") },
		"a change":         func(ctx context.Context, n *numbered) int { n.Outdate(); return n.lookUp(ctx, "db") },
		"time":             func(ctx context.Context, n *numbered) int { time.Sleep(time.Minute); return n.lookUp(ctx, "db") },
		"a client": func(ctx context.Context, n *numbered) int {
			return n.lookUp(watch.WithUse(ctx, func() bool { return true }), "db")
		},
		"a failure": func(ctx context.Context, n *numbered) int {
			n.Begin(ctx, "")(nil, registry.Evidence{}, errors.New("refused"))
			return n.lookUp(ctx, "db")
		},
		"a timeout": func(ctx context.Context, n *numbered) int {
			brief, cancel := context.WithTimeout(ctx, time.Second)
			defer cancel()
			_, _ = n.Get(brief, watch.Need[int]{}, hang)
			return n.lookUp(ctx, "db")
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			n := newNumbered()
			ctx, _ := registry.MeterAge(t.Context())
			n.lookUp(registry.ReadThrough(ctx), "web")
			if got := ask(ctx, n); got != 2 {
				t.Errorf("%s: download %d", what, got)
			}
		})
	}
}

func TestADownloadThatHangsCostsOnlyOneTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNumbered()
		go func() { _, _ = n.Get(t.Context(), watch.Need[int]{}, hang) }()
		synctest.Wait()
		for want := range 2 {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			if got := n.lookUp(ctx, "web"); got != want {
				t.Errorf("download %d, want %d", got, want)
			}
			cancel()
		}
	})
}

func TestAClientDoesNotWaitForTwoSlowDownloads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := watch.NewSnapshot[int](context.Cause)
		slow := func(context.Context) (*int, error) { time.Sleep(3 * time.Second); return new(int), nil }
		go s.Get(t.Context(), watch.Need[int]{}, slow)
		synctest.Wait()
		began := time.Now()
		_, err := s.Get(watch.WithUse(t.Context(), func() bool { return true }), watch.Need[int]{}, slow)
		if took := time.Since(began); err != nil || took != 4*time.Second {
			t.Errorf("%v after %s", err, took)
		}
	})
}
