package main

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	edgecache "github.com/edgecache/edgecache/pdk/go/adapter"
)

const (
	batch  = 500 // names in a query
	rounds = 3   // of reading before a commit, so that steady writes cannot hold it up
)

// A follower reports the changes of the table. Notifications only make it fast. It is
// true because it compares the digest of the table with that of what it has reported, in
// each interval. That finds what no trigger has announced.
type follower struct {
	*table
	watch *edgecache.Watch
	id    uint64 // of the table, whose channel is named after it

	reported map[string]uint64 // the digest of each service
	sum      uint64            // of these digests
	changed  map[string]bool   // names that must be read
	due      time.Time         // of the next comparison
}

func watch(w *edgecache.Watch) error {
	f := &follower{watch: w, reported: map[string]uint64{}, changed: map[string]bool{}}
	err := f.within(f.subscribe)
	for commit := w.Complete; err == nil; commit = w.Commit {
		if err = f.await(); err == nil {
			err = f.within(f.catchUp)
		}
		if err == nil {
			err = commit()
		}
	}
	return err
}

// within limits the time of a step, because a connection may die without a word.
func (f *follower) within(step func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), 2*f.watch.Interval+5*time.Second)
	defer cancel()
	return step(ctx)
}

func (f *follower) subscribe(ctx context.Context) (err error) {
	if f.table, err = open(ctx, f.notified); err != nil {
		return err
	}
	triggered := false
	if f.id, triggered, err = f.listen(ctx); err == nil && !triggered {
		edgecache.Log(edgecache.Warn, config.table+" has no trigger that calls edgecache_notify, so a change takes up to "+f.watch.Interval.String())
	}
	return err
}

func (f *follower) notified(_ *pgconn.PgConn, n *pgconn.Notification) {
	if n.Payload == "" {
		f.due = time.Time{}
	} else {
		f.changed[n.Payload] = true
	}
}

// await returns when a name has changed, or a comparison is due.
func (f *follower) await() error {
	for len(f.changed) == 0 && time.Now().Before(f.due) {
		ctx, cancel := context.WithDeadline(context.Background(), f.due)
		err := f.conn.WaitForNotification(ctx)
		cancel()
		if err != nil && !pgconn.Timeout(err) {
			return outage(err)
		}
	}
	return nil
}

// catchUp reports what has changed. Further notifications may come with each query.
func (f *follower) catchUp(ctx context.Context) error {
	for round := range rounds {
		if f.due.IsZero() || round == 0 && !time.Now().Before(f.due) {
			if err := f.compare(ctx); err != nil {
				return err
			}
		}
		names := slices.Sorted(maps.Keys(f.changed))
		f.changed = map[string]bool{}
		for some := range slices.Chunk(names, batch) {
			if err := f.report(ctx, some); err != nil {
				return err
			}
		}
	}
	return nil
}

// compare marks the names as changed whose rows are not those that were reported.
func (f *follower) compare(ctx context.Context) error {
	f.due = time.Now().Add(f.watch.Interval)
	id, sum, err := f.state(ctx)
	switch {
	case err != nil:
		return err
	case id != f.id:
		return outage(errors.New("another table has got the name " + config.table))
	case sum == f.sum:
		return nil
	}
	present, err := f.digests(ctx)
	if err != nil {
		return err
	}
	for name := range f.reported {
		if _, ok := present[name]; !ok {
			f.changed[name] = true
		}
	}
	for name, digest := range present {
		if old, ok := f.reported[name]; !ok || old != digest {
			f.changed[name] = true
		}
	}
	return nil
}

func (f *follower) report(ctx context.Context, names []string) error {
	gone := map[string]bool{}
	for _, name := range names {
		if digest, ok := f.reported[name]; ok {
			gone[name], f.sum = true, f.sum-digest
			delete(f.reported, name)
		}
	}
	err := f.services(ctx, names, func(name string, digest uint64, record []byte) {
		f.watch.Upsert(name, record)
		f.reported[name], f.sum = digest, f.sum+digest
		delete(gone, name)
	})
	if err != nil {
		return err
	}
	for name := range gone {
		f.watch.Delete(name)
	}
	return nil
}
