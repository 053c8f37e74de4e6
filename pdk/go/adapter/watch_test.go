//go:build !wasip1

package edgecache

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func startEmpty(t *testing.T) {
	t.Helper()
	Adapter(nil, func(string, string) (Answer, error) { return NotFound(), nil }, nil, nil)
	if err := Start(""); err != nil {
		t.Fatal(err)
	}
}

func TestAWatchCommitsWhatItReports(t *testing.T) {
	startEmpty(t)
	w := StartWatch(func(w *Watch) error {
		ExpiresIn(w.Interval)
		w.Upsert("web", []byte("{}"))
		err := w.Complete()
		for i := 0; err == nil; i++ {
			if i == 2 {
				w.Delete("web")
			}
			err = w.Commit()
		}
		return err
	}, time.Minute)
	if c := w.Next(); !c.Complete || !slices.Equal(c.Emits, []Emit{{"upsert", "web", "{}"}}) || c.ExpiresIn["web"] != time.Minute {
		t.Errorf("the first commit: %+v", c)
	}
	if r := Lookup("web", ""); !r.NotFound {
		t.Errorf("a lookup between commits: %+v", r)
	}
	if c := w.Next(); c.Complete || c.Code != 0 || c.Emits != nil {
		t.Errorf("a heartbeat: %+v", c)
	}
	if c := w.NextChange(); !slices.Equal(c.Emits, []Emit{{"delete", "web", ""}}) {
		t.Errorf("a change: %+v", c)
	}
	w.Stop()
	if c := w.Next(); c.Code != ErrClosed {
		t.Errorf("after Stop: %+v", c)
	}
}

func TestNoCommitFollowsAChangeThatWasRefused(t *testing.T) {
	startEmpty(t)
	c := StartWatch(func(w *Watch) error {
		w.Upsert("web", []byte("no JSON"))
		return w.Complete()
	}, time.Second).Next()
	if c.Code != ErrInvalid || !strings.Contains(c.Error, "a change of web") {
		t.Errorf("%+v", c)
	}
}

func TestAWatchThatReturnsHasFailed(t *testing.T) {
	startEmpty(t)
	if c := StartWatch(func(*Watch) error { return nil }, time.Second).Next(); c.Code != ErrInternal {
		t.Errorf("%+v", c)
	}
}
