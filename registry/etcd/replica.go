package etcd

import (
	"context"
	"maps"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/edgecache/edgecache/registry"
)

// keepCopy is how long the copy that a list has made is kept, for the lookups
// that follow the list when a node starts.
const keepCopy = 15 * time.Second

// A replica is a copy of everything below the prefix.
type replica struct {
	epoch    uint64
	revision int64 // of the list from which it was made
	watched  bool  // a watch keeps it up to date

	mu          sync.Mutex // protects the fields below
	directories map[string]*directory
	strays      map[string]struct{} // keys that belong to no service
	heard       time.Time           // when etcd last said that nothing is missing here
}

// followed returns a replica with the same content, for a watch.
func (r *replica) followed() *replica {
	r.mu.Lock()
	defer r.mu.Unlock()
	return &replica{
		epoch: r.epoch, revision: r.revision, watched: true,
		directories: maps.Clone(r.directories), strays: maps.Clone(r.strays), heard: r.heard,
	}
}

// A copying is the making of a replica. It goes on if those who wait for it give
// up, so that the next ones find more than a beginning.
type copying struct {
	began time.Time
	done  chan struct{} // closed at the end; then the fields below are set
	r     *replica
	err   error
}

// copyAll returns a copy of everything below the prefix, which is being made or
// begins now. If it has to be read from now on, it never returns one that was
// being made already.
func (s *Source) copyAll(ctx context.Context, fromNow bool) (*replica, error) {
	for began := time.Now(); ; {
		c := s.joinCopying()
		select {
		case <-c.done:
		case <-ctx.Done():
			return nil, s.client.upstream(ctx, nil, ctx.Err(), nil)
		}
		if c.err != nil || !fromNow || c.began.After(began) {
			return c.r, c.err
		}
	}
}

func (s *Source) joinCopying() *copying {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.copying != nil {
		return s.copying
	}
	c := &copying{began: time.Now(), done: make(chan struct{})}
	if s.client.ctx.Err() != nil { // Close waits for nothing that begins now
		c.err = s.client.upstream(s.client.ctx, nil, errClosed, nil)
		close(c.done)
		return c
	}
	s.copying = c
	s.running.Go(func() {
		r := &replica{directories: map[string]*directory{}, strays: map[string]struct{}{}, heard: c.began}
		if c.err = r.read(s.client.ctx, s); c.err == nil {
			c.r = r
		}
		s.mu.Lock()
		s.copying = nil
		s.mu.Unlock()
		close(c.done)
	})
	return c
}

// lend keeps the copy of a list for the lookups that follow it when a node
// starts, unless a watch has a better one.
func (s *Source) lend(r *replica) {
	if s.options.Whole && s.replica.CompareAndSwap(nil, r) {
		time.AfterFunc(keepCopy, func() { s.replica.CompareAndSwap(r, nil) })
	}
}

func (r *replica) read(ctx context.Context, s *Source) (err error) {
	pairs := map[string][]pair{}
	r.epoch, r.revision, err = scan{prefix: s.layout.prefix}.run(ctx, s, func(kvs []*mvccpb.KeyValue) error {
		for _, kv := range kvs {
			places := s.layout.places(string(kv.Key[len(s.layout.prefix):]))
			if len(places) == 0 {
				r.strays[string(kv.Key)] = struct{}{}
			}
			for _, at := range places {
				pairs[at.path] = append(pairs[at.path], pair{at.id, kv.Value, kv.Lease})
			}
		}
		return nil
	})
	for path, list := range pairs {
		path = strings.Clone(path)
		r.directories[path] = newDirectory(path, list, r.epoch, r.revision)
	}
	return err
}

// current returns the newest copy. ok is false if the caller has to ask etcd,
// because there is no copy, because its confirmation is overdue, or because the
// caller needs the newest state. A copy that no watch keeps up to date says nothing
// about what it does not have.
func (s *Source) current(ctx context.Context) (r *replica, ok bool) {
	if r = s.replica.Load(); r == nil || registry.IsReadThrough(ctx) {
		return nil, false
	}
	r.mu.Lock()
	heard := r.heard
	r.mu.Unlock()
	if r.watched && time.Since(heard) > s.Can().Interval || !registry.AgedSince(ctx, heard) {
		return nil, false
	}
	return r, true
}

func (r *replica) directory(path string) *directory {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.directories[path]
}

// names returns the names of all services. Keys that belong to no service are
// among them as they are, so that they are reported as what cannot be a name.
func (r *replica) names(s *Source) []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	names := []string{}
	for _, d := range r.directories {
		if d.isListed() {
			names = append(names, s.namesIn(d)...)
		}
	}
	for key := range r.strays {
		names = append(names, s.stray(key)...)
	}
	return names
}

// stray returns the key as a name that no service can have. Without a prefix,
// keys of other programs are nothing odd, and it returns none.
func (s *Source) stray(key string) []string {
	if s.layout.prefix == "" {
		return nil
	}
	return []string{"/" + strings.TrimPrefix(key, "/")}
}

// apply applies the events of one answer, all together. It returns each directory
// that changed, as it was before.
func (r *replica) apply(s *Source, events []*mvccpb.Event) (before map[string]*directory) {
	updates, newest := map[string][]update{}, map[string]int64{}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, e := range events {
		gone := e.Type == mvccpb.Event_DELETE
		places := s.layout.places(string(e.Kv.Key[len(s.layout.prefix):]))
		for _, at := range places {
			updates[at.path] = append(updates[at.path], update{pair{at.id, e.Kv.Value, e.Kv.Lease}, gone})
			newest[at.path] = e.Kv.ModRevision
		}
		switch {
		case len(places) > 0:
		case gone:
			delete(r.strays, string(e.Kv.Key))
		default:
			r.strays[string(e.Kv.Key)] = struct{}{}
		}
	}
	before = make(map[string]*directory, len(updates))
	for path, list := range updates {
		old := r.directories[path]
		before[path] = old
		if pairs := old.with(list); len(pairs) == 0 {
			delete(r.directories, path)
		} else {
			path = strings.Clone(path)
			r.directories[path] = newDirectory(path, pairs, r.epoch, newest[path])
		}
	}
	return before
}

// confirm notes that the replica has all changes that etcd had made at a time.
func (r *replica) confirm(at time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.heard = at
}
