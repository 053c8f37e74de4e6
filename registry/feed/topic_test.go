package feed_test

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/feed"
)

func TestATopicThatSkipsEverythingSaysSo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		from := &topic{}
		f := feed.Start(feed.Options{Name: "users", Mode: registry.ModeVerify, Feed: feed.Topic(from), Cache: &learner{}, Leads: yes, Synced: yes})
		defer f.Close()
		good := registry.Batch{Changes: []registry.Change{changed("a", "")}}
		odd := func(n int) registry.Batch { return registry.Batch{Skipped: n, DataError: errors.New("key: secret")} }
		for _, step := range []struct {
			what    string
			batches []registry.Batch
			trouble bool
			lost    uint64
		}{
			{"no message", []registry.Batch{{}}, false, 0},
			{"none that is understood", []registry.Batch{odd(1)}, true, 0},
			{"the first good one", []registry.Batch{good}, false, 1},
			{"a burst among good ones", []registry.Batch{odd(100), good}, false, 1},
			{"a few", []registry.Batch{odd(4)}, false, 1},
			{"a sign of life", []registry.Batch{{}}, false, 1},
			{"the format has changed", []registry.Batch{odd(1)}, true, 1},
			{"another sign of life", []registry.Batch{{}}, true, 1},
			{"it has changed back", []registry.Batch{good}, false, 2},
		} {
			from.say(step.batches...)
			time.Sleep(2 * time.Second)
			if s := f.Status(); strings.Contains(s.LastError, "skipped") != step.trouble || s.Lost != step.lost || strings.Contains(s.LastError, "secret") {
				t.Errorf("%s: got %+v", step.what, s)
			}
		}
		if got := f.Status().LastName; got != "a" {
			t.Errorf("the last name is %q", got)
		}
	})
}
