package etcd

import (
	"context"
	"errors"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/edgecache/edgecache/internal/model/watch"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
)

// errAgain means that etcd no longer has the changes since the last list.
var errAgain = errors.New("etcd has deleted the history that the watch needs")

// Watch follows names, or all services if there are none. It reports the whole
// state again after it has lost its stream, or if etcd has deleted the history
// that it needs. Its records are ordered after from. It ends if etcd does not
// confirm the stream, or if a stream breaks before its first confirmation. The
// caller then begins it again with backoff.
func (s *Source) Watch(ctx context.Context, from registry.Revision, names []string, emit func(registry.Event)) error {
	s.order.adopt(from)
	w := &watcher{s: s, emit: emit, tracker: watch.New(names, emit)}
	for {
		err := w.round(ctx)
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case errors.Is(err, errAgain):
			s.options.Logger.Info("etcd was compacted or reset, and its services are listed again", "registry", s.options.Name)
		case errors.Is(err, outbound.ErrMoved):
			s.options.Logger.Info("etcd has another address, and its services are listed again", "registry", s.options.Name)
		case !w.healthy || s.client.ctx.Err() != nil:
			return err
		}
	}
}

// A watcher reports the changes of services to one caller of Watch.
type watcher struct {
	s       *Source
	emit    func(registry.Event)
	tracker *watch.Tracker
	shown   map[string]*directory // what the caller knows
	healthy bool                  // the last round was confirmed until its stream broke
}

// round lists all services, and then follows their changes until the stream
// ends.
func (w *watcher) round(ctx context.Context) error {
	w.healthy = false
	moves := w.s.client.followNames(ctx)
	r, err := w.s.copyAll(ctx, false)
	if err != nil {
		return err
	}
	r = r.followed()
	registry.Attest(ctx, registry.Evidence{Asked: r.heard})
	w.tracker.Reset()
	for path, old := range w.shown {
		w.deleted(old, r.directories[path], func() bool { return false })
	}
	for _, d := range r.directories {
		w.put(d)
	}
	w.shown = r.directories
	w.s.replica.Store(r)
	defer w.s.replica.CompareAndSwap(r, nil)
	w.tracker.End(ctx)
	f := &follower{s: w.s, r: r, moves: moves}
	f.changed = func(events []*mvccpb.Event) { w.changed(ctx, r, events) }
	f.doubted = func(err error) {
		w.healthy = false
		w.s.replica.CompareAndSwap(r, nil)
		w.emit(registry.Event{Kind: registry.EventUnreadable, Err: err})
	}
	f.confirmed = func(asked time.Time) {
		w.s.replica.CompareAndSwap(nil, r)
		w.healthy = true
		r.confirm(asked)
		registry.Attest(ctx, registry.Evidence{Asked: asked})
		w.tracker.End(ctx)
	}
	err = f.run(ctx)
	w.healthy = w.healthy && time.Now().Before(f.deadline)
	return err
}

// changed applies the changes of one answer, and reports them.
func (w *watcher) changed(ctx context.Context, r *replica, events []*mvccpb.Event) {
	w.s.order.adopt(registry.Revision{Epoch: r.epoch, Order: uint64(events[len(events)-1].Kv.ModRevision)})
	leases := map[int64]bool{}
	for path, old := range r.apply(w.s, events) {
		d := r.directory(path)
		w.put(d)
		w.deleted(old, d, func() bool { return d == nil && w.s.deliberate(ctx, old, leases) })
	}
}

// put reports the services of a directory, which may be nil.
func (w *watcher) put(d *directory) {
	for _, rec := range w.s.records(d) {
		w.tracker.Put(rec.Key.Name, rec)
	}
}

// deleted reports the services that a directory no longer has. Either state may
// be nil.
func (w *watcher) deleted(old, d *directory, deliberate func() bool) {
	names := w.s.namesIn(d)
	for _, name := range w.s.namesIn(old) {
		if !slices.Contains(names, name) {
			w.tracker.Delete(name, deliberate())
		}
	}
}

// deliberate reports whether somebody has deleted the last key of a service. Etcd
// also deletes it when its lease ends, and then the lease is gone. known has the
// leases for which etcd was asked already.
func (s *Source) deliberate(ctx context.Context, old *directory, known map[int64]bool) bool {
	lease := old.slots[len(old.slots)-1].lease
	if lease == 0 {
		return true
	}
	lives, asked := known[lease]
	if !asked {
		lives = s.client.lives(ctx, lease)
		known[lease] = lives
	}
	return lives
}
