package feed_test

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/feed"
)

// A topic is a feed that remembers its place.
type topic struct {
	mu      sync.Mutex
	batches []registry.Batch
	read    int
	broken  error
}

func (t *topic) Follow(ctx context.Context, apply func(registry.Batch) (bool, error)) error {
	t.mu.Lock()
	at, broken := t.read, t.broken
	t.mu.Unlock()
	if broken != nil {
		return broken
	}
	for ; ; time.Sleep(10 * time.Millisecond) {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		t.mu.Lock()
		list := t.batches[at:]
		t.mu.Unlock()
		for _, b := range list {
			remember, err := apply(b)
			if err != nil {
				return err
			}
			at++
			if remember {
				t.mu.Lock()
				t.read = at
				t.mu.Unlock()
			}
		}
	}
}

func (t *topic) say(b ...registry.Batch) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.batches = append(t.batches, b...)
}

func (t *topic) place() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.read
}

// A learner notes what it is told.
type learner struct {
	mu   sync.Mutex
	err  error
	told [][]registry.Selector
	said []string // documents
	hard []string // names, if they thaw nothing
}

func (l *learner) Learn(_ context.Context, inv *registry.Invalidation, records []*registry.Record) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.told = append(l.told, inv.Selectors)
	for _, s := range inv.Selectors {
		if inv.Mode == registry.ModeHard && inv.Automatic {
			l.hard = append(l.hard, s.Key.Name)
		}
	}
	for _, r := range records {
		l.said = append(l.said, r.Key.String()+"="+string(r.Document))
	}
	return l.err
}

func changed(name, document string) registry.Change {
	c := registry.Change{Selector: registry.Selector{Key: registry.Key{Name: name}}}
	if document != "" {
		c.Record = &registry.Record{Document: []byte(document)}
	}
	return c
}

func yes() bool { return true }

func TestTheNewestOfABatchIsApplied(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		from, to := &topic{}, &learner{}
		from.say(registry.Batch{Changes: []registry.Change{changed("a", "1"), changed("b", "1"), changed("a", "2")}}, registry.Batch{Lost: true})
		f := feed.Start(feed.Options{Name: "users", Registry: "r", Mode: registry.ModeVerify, Feed: from, Cache: to, Leads: yes, Synced: yes})
		time.Sleep(time.Second)
		f.Close()
		if want := []string{"r/a=2", "r/b=1"}; !slices.Equal(to.said, want) {
			t.Errorf("said %v, want %v", to.said, want)
		}
		if len(to.told) != 2 || len(to.told[0]) != 2 || to.told[1][0] != (registry.Selector{Key: registry.Key{Registry: "r"}}) {
			t.Errorf("told %v; want two names, and then the whole registry", to.told)
		}
		if from.place() != 2 {
			t.Errorf("remembered %d batches, want 2", from.place())
		}
	})
}

// A message may be forgotten only when its invalidation is on disk, on a node
// that reaches the others.
func TestThePlaceIsRememberedOnceTheInvalidationIsOnDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		from, to := &topic{}, &learner{err: registry.ErrNotDurable}
		from.say(registry.Batch{Changes: []registry.Change{changed("a", "")}})
		var synced atomic.Bool
		f := feed.Start(feed.Options{Name: "users", Mode: registry.ModeVerify, Feed: from, Cache: to, Leads: yes, Synced: synced.Load})
		defer f.Close()
		time.Sleep(time.Second)
		if from.place() != 0 || f.Status().State != "down" {
			t.Errorf("the disk failed, and %d batches are remembered; %+v", from.place(), f.Status())
		}
		to.mu.Lock()
		to.err = nil
		to.mu.Unlock()
		time.Sleep(time.Minute)
		if from.place() != 0 || f.Status().State != "following" {
			t.Errorf("the node is cut off, and %d batches are remembered; %+v", from.place(), f.Status())
		}
		synced.Store(true)
		from.say(registry.Batch{})
		time.Sleep(time.Second)
		if from.place() != 2 {
			t.Errorf("remembered %d batches, want 2", from.place())
		}
	})
}

func TestAPartOfAFeedDoesNotWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		from := &topic{}
		f := feed.Start(feed.Options{Name: "users", Mode: registry.ModeVerify, Feed: from, Cache: &learner{}, Leads: yes, Synced: yes})
		defer f.Close()
		for _, trouble := range []string{"no such topic", ""} {
			b := registry.Batch{}
			if trouble != "" {
				b.Trouble = errors.New(trouble)
			}
			from.say(b)
			time.Sleep(time.Second)
			if s := f.Status(); s.State != "following" || s.LastError != trouble {
				t.Errorf("got %+v, want the error %q", s, trouble)
			}
		}
	})
}

func TestOneNodeFollowsAndAnotherTakesOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		from := &topic{}
		var leader atomic.Int32
		var nodes [2]*learner
		for i := range nodes {
			nodes[i] = &learner{}
			leads := func() bool { return leader.Load() == int32(i) }
			f := feed.Start(feed.Options{Name: "users", Mode: registry.ModeVerify, Feed: from, Cache: nodes[i], Leads: leads, Synced: yes})
			defer f.Close()
		}
		from.say(registry.Batch{Changes: []registry.Change{changed("a", "")}})
		time.Sleep(time.Second)
		leader.Store(1)
		time.Sleep(time.Second)
		from.say(registry.Batch{Changes: []registry.Change{changed("b", "")}})
		time.Sleep(time.Second)
		for i, want := range []string{"a", "b"} {
			nodes[i].mu.Lock()
			told := nodes[i].told
			nodes[i].mu.Unlock()
			if len(told) != 1 || told[0][0].Key.Name != want {
				t.Errorf("node %d was told %v, want %s", i, told, want)
			}
		}
	})
}

func TestALostFeedIsFollowedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		from, to := &topic{broken: errors.New("no broker")}, &learner{}
		f := feed.Start(feed.Options{Name: "users", Mode: registry.ModeVerify, Feed: from, Cache: to, Leads: yes, Synced: yes})
		defer f.Close()
		time.Sleep(time.Second)
		if s := f.Status(); s.State != "down" || s.LastError != "no broker" {
			t.Errorf("got %+v", s)
		}
		from.mu.Lock()
		from.broken = nil
		from.mu.Unlock()
		from.say(registry.Batch{Changes: []registry.Change{changed("a", "")}})
		time.Sleep(time.Minute)
		if s := f.Status(); s.State != "following" || s.Changes != 1 {
			t.Errorf("got %+v", s)
		}
	})
}

func TestAFeedIsFollowedAsSoonAsItsRegistryIsBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		from, back := &topic{broken: errors.New("no server")}, make(chan struct{})
		f := feed.Start(feed.Options{Name: "users", Registry: "r", Mode: registry.ModeVerify, Feed: from, Cache: &learner{}, Leads: yes, Synced: yes,
			Recovered: func(string) <-chan struct{} { return back }})
		defer f.Close()
		time.Sleep(time.Minute)
		from.mu.Lock()
		from.broken = nil
		from.mu.Unlock()
		from.say(registry.Batch{})
		close(back)
		synctest.Wait()
		if s := f.Status(); s.State != "following" {
			t.Errorf("got %+v", s)
		}
	})
}

func TestAFeedThatWritesWaitsAWhileForItsNodeToBeSynced(t *testing.T) {
	for _, syncs := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			from := &topic{}
			from.say(registry.Batch{})
			var synced atomic.Bool
			f := feed.Start(feed.Options{Name: "users", Mode: registry.ModeVerify, Feed: from, Cache: &learner{}, Synced: synced.Load, Writes: true})
			defer f.Close()
			if time.Sleep(5 * time.Second); f.Status().State != "standby" {
				t.Errorf("before the node is synced: %+v", f.Status())
			}
			if synced.Store(syncs); !syncs {
				time.Sleep(5 * time.Second)
			}
			if time.Sleep(time.Second); f.Status().State != "following" {
				t.Errorf("synced %t: %+v", syncs, f.Status())
			}
		})
	}
}

func TestADeletionIsHardWhateverTheModeOfTheFeed(t *testing.T) {
	m := feed.MappingDefaults()
	m.Action, m.Value = "/op", "/value"
	mapper, err := m.Compile()
	if err != nil {
		t.Fatal(err)
	}
	message := func(key, op string) feed.Message {
		return feed.Message{Key: []byte(key), Value: []byte(`{"op":"` + op + `"}`)}
	}
	synctest.Test(t, func(t *testing.T) {
		from, to := &topic{}, &learner{}
		from.say(mapper.Batch([]feed.Message{message("changed", "change"), message("deleted", "delete"),
			message("back", "delete"), message("back", "change"), {Key: []byte("tombstone")}}))
		f := feed.Start(feed.Options{Name: "users", Mode: registry.ModeSoft, Feed: from, Cache: to, Synced: yes})
		time.Sleep(time.Second)
		f.Close()
		if want := []string{"deleted", "back", "tombstone"}; !slices.Equal(to.hard, want) || len(to.told) != 2 {
			t.Errorf("hard: %q, want %q; all: %v", to.hard, want, to.told)
		}
	})
}
