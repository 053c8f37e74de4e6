package cache

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/cache/internal/ratelimit"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/registry"
)

// A batch is many lookups that were all wanted from one moment on: those of a list of all services, or
// of a warm-up. Any state of the registry since that moment will do for them, so one download can
// answer them all. But a batch does not know how many of its names need a call. So it asks for single
// names until these calls have cost as much as a download would, and only then begins one.
//
// A download is only a shortcut. A flight that it cannot answer goes on to the owner or the registry.

// A downloader is a source that can read all its records at once.
type downloader interface {
	// BreakEven returns how many lookups cost the registry as much as a download, or 0 if there can be none now.
	BreakEven() int
	// Download returns a source that makes no calls. Any error of that source other than
	// [registry.ErrNotModified] means that the registry must be asked for the name.
	Download(ctx context.Context) (registry.SourceFunc, error)
}

const (
	// downloadKept is how long memory holds a download for the rest of its batch.
	downloadKept = 10 * time.Second
	// mostDownloads may run at a time, because a list cannot use that of a warm-up which began before it.
	mostDownloads = 2
)

// A download is one call of [downloader.Download].
type download struct {
	asked  time.Duration
	done   chan struct{}
	source registry.SourceFunc // set before done is closed; nil: it has failed

	triedAt atomic.Int64 // the cache time of the last call that would show a hang of the registry
}

// downloads are what the batches of one registry share.
type downloads struct {
	mu       sync.Mutex // protects the fields below
	newest   *download  // nil: none is kept
	running  int
	calls    int           // how many calls for single names batches have made in a row
	calledAt time.Duration // when they made the last one
}

type batchKey struct{}

// inBatch returns the context for the lookups of a batch that began at a cache time.
func inBatch(ctx context.Context, began time.Duration) context.Context {
	return context.WithValue(ctx, batchKey{}, began)
}

// A batchFlight is the part of a flight that concerns its batch.
type batchFlight struct {
	singled   chan struct{} // closed when a caller outside of a batch joins; nil: the flight is in none
	isSingled bool          // the order lock protects it
}

// batchOf returns when the batch of a context began, if there is one.
func batchOf(ctx context.Context) (began time.Duration, ok bool) {
	began, ok = ctx.Value(batchKey{}).(time.Duration)
	return began, ok
}

// batch is batchOf for a flight. One that needs the registry's latest state is in no batch.
func (f *flight) batch(ctx context.Context) (began time.Duration, ok bool) {
	began, ok = batchOf(ctx)
	return began, ok && !registry.IsReadThrough(ctx) && f.since.Load() == 0
}

// countBatchCall notes that a flight asks the registry for its name, and begins a download if that pays off.
func (fs *fills) countBatchCall(ctx context.Context, f *flight) {
	u, now := f.up, fs.now()
	source, downloads := u.Source.(downloader)
	began, ok := f.batch(ctx)
	if !downloads || !ok || u.fails(now) || !u.reaches() {
		return
	}
	d := u.downloads.count(began, now, source.BreakEven())
	if d != nil && !fs.spawn(func() { fs.runDownload(u, source, d) }) {
		close(d.done)
	}
}

// count notes a call of a batch, and returns the download that the caller must run, or nil.
func (ds *downloads) count(began, now time.Duration, breakEven int) *download {
	ds.mu.Lock()
	defer ds.mu.Unlock()
	hasOne := ds.newest != nil && ds.newest.asked >= began // which lacks this name
	if breakEven == 0 || hasOne {
		return nil
	}
	if ds.calledAt < began {
		ds.calls = 0
	}
	if ds.calls, ds.calledAt = ds.calls+1, now; ds.calls < breakEven || ds.running == mostDownloads {
		return nil
	}
	ds.running++
	ds.calls, ds.newest = 0, &download{asked: now, done: make(chan struct{})}
	ds.newest.triedAt.Store(int64(now))
	return ds.newest
}

// runDownload makes a download, and frees it after a while. A failure says nothing about the
// registry's health, because an operator may have blocked only this call.
func (fs *fills) runDownload(u *upstream, source downloader, d *download) {
	ticket := ratelimit.TicketFor(anyPeer) // clients wait for it, so it must not queue behind the watches
	ctx := u.pacingAll(u.ctx, &ticket)
	d.source, _ = callSource(fs.core, u, func() (registry.SourceFunc, error) { return source.Download(ctx) }) // the source logs why
	ds := &u.downloads
	ds.mu.Lock()
	ds.running--
	ds.mu.Unlock()
	close(d.done)

	_ = retry.Sleep(u.ctx, downloadKept) // at the end it is freed too
	ds.mu.Lock()
	defer ds.mu.Unlock()
	if ds.newest == d {
		ds.newest = nil
	}
}

// awaitDownload returns a download that began within the flight's batch, or nil. The flight waits
// even if its callers do not, or a slow download would be in vain, and their next try no better.
// But the registry may hang, so once in each timeout one flight asks it instead.
func (fs *fills) awaitDownload(ctx context.Context, f *flight) *download {
	began, ok := f.batch(ctx)
	if !ok {
		return nil
	}
	u := f.up
	d := u.downloads.since(began)
	if d == nil {
		return nil
	}
	for {
		select {
		case <-d.done:
			return d
		case <-f.singled:
			return nil
		case <-ctx.Done():
			return nil
		case <-time.After(u.Timeout / 2):
		}
		now, tried := fs.now(), d.triedAt.Load()
		triesNext := now-time.Duration(tried) >= u.Timeout && d.triedAt.CompareAndSwap(tried, int64(now))
		if triesNext || u.fails(now) {
			return nil
		}
	}
}

// since returns the download that began at a cache time or later, or nil.
func (ds *downloads) since(began time.Duration) *download {
	ds.mu.Lock()
	defer ds.mu.Unlock()
	if ds.newest == nil || ds.newest.asked < began {
		return nil
	}
	return ds.newest
}

// noteCallerLocked ends the wait for a download if a caller joins who wants only this name.
func (f *flight) noteCallerLocked(ctx context.Context) {
	if _, ok := batchOf(ctx); !ok && f.singled != nil && !f.isSingled {
		f.isSingled = true
		close(f.singled)
	}
}

// askDownload answers a flight from the download of its batch, if it can. The reply is as old as the download.
func (fs *fills) askDownload(ctx context.Context, f *flight, have *registry.Record) (r reply, ok bool) {
	u, d := f.up, fs.awaitDownload(ctx, f)
	if d == nil || d.source == nil {
		return r, false
	}
	if held := fs.mem.peek(f.key); held.known() && held.confirmedAt() > d.asked { // or an answer would go back
		return r, false
	}
	rec, err := callSource(fs.core, u, func() (*registry.Record, error) { return d.source(ctx, u.upstreamName(f.key.Name), have) })
	now := fs.now()
	r = reply{asked: now, received: now, age: now - d.asked, spared: true}
	switch {
	case errors.Is(err, registry.ErrNotModified) && have != nil:
		r.unchanged = true
	case err == nil && rec != nil && u.check(rec) == nil:
		r.rec = rec
	default:
		return r, false
	}
	u.mode.noteResult(f, &r)
	fs.stats.countFill(&r)
	return r, true
}
