package kafka

import (
	"context"
	"errors"
	"maps"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/feed"
)

// A stall is where a feed that writes has got stuck.
type stall struct {
	messages []feed.Message // that could not be written or published
	ahead    map[part]place // the deletions before these places have been passed on
	since    time.Time      // no other node is known to have read the feed since then
}

// resume repeats the messages at which the feed has failed. Until they pass, it gives
// no sign of life, or it would seem to be back after each try. While it waits for the
// store, it passes on the deletions, so that nobody goes on serving what they delete.
func (f *Feed) resume(ctx context.Context, results *producer, apply func(registry.Batch) (bool, error)) (err error) {
	if f.stalled == nil {
		return nil
	}
	passing, stop := context.WithCancel(ctx)
	var passer sync.WaitGroup
	passer.Go(func() {
		defer stop()
		f.passDeletions(passing, apply)
	})
	for {
		_, err = f.writer.Write(ctx, f.stalled.messages, results.publish, feed.Debts{})
		if !errors.Is(err, feed.ErrStore) || retry.Sleep(passing, lifeEvery) != nil {
			break
		}
	}
	stop()
	if passer.Wait(); err == nil {
		f.stalled = nil
	}
	return err
}

// passDeletions reads ahead until ctx ends, something fails, or another node reads the feed. The
// feed reads all these messages again when the store is back, and reports what fails then.
func (f *Feed) passDeletions(ctx context.Context, apply func(registry.Batch) (bool, error)) {
	s := f.stalled
	client, err := f.consumer(s.ahead)
	if err != nil {
		return
	}
	defer client.Close()
	results := &producer{f: f}
	defer results.close()
	for {
		y := yieldOf(poll(ctx, client), s.ahead)
		if ctx.Err() != nil {
			return
		}
		changes, early := f.writer.Deletions(y.messages, s.since)
		alone, err := apply(registry.Batch{Changes: changes, Ahead: true})
		if !alone {
			s.since = time.Now()
		}
		if err != nil || !alone {
			return
		}
		err = results.publish(ctx, early)
		if _, skipped := errors.AsType[*feed.SkippedResults](err); err != nil && !skipped {
			return
		}
		if maps.Copy(s.ahead, y.next); y.moved || y.oversized {
			return
		}
	}
}
