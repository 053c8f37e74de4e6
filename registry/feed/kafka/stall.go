package kafka

import (
	"context"
	"errors"
	"maps"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/feed"
)

// A stall is where a feed that writes has got stuck.
type stall struct {
	messages []feed.Message // that could not be written or published
	at       map[part]place // before those messages
	ahead    map[part]place // the deletions before these places have been passed on
	since    time.Time      // no other node is known to have read the feed since then

	unchecked *feed.Unchecked // what was published of the messages behind at
	debts     feed.Debts
}

// publisher returns p.publish for results that the store may be unable to check.
func (s *stall) publisher(p *producer) func(context.Context, []feed.Result) error {
	return func(ctx context.Context, results []feed.Result) error {
		s.unchecked.Add(results)
		return p.publish(ctx, results)
	}
}

// skip leaves out the deletions that another node has committed, since they have their results.
func (s *stall) skip(committed map[part]place) {
	for p, ahead := range s.ahead {
		if c := committed[p]; c.topic == ahead.topic && c.next > ahead.next {
			s.ahead[p] = c
		}
	}
}

// resume repeats the messages at which the feed has failed. Until they pass, it gives
// no sign of life, or it would seem to be back after each try. While it waits for the
// store, it passes on the deletions, so that nobody goes on serving what they delete.
func (f *Feed) resume(ctx context.Context, brokers *kadm.Client, results *producer, apply func(registry.Batch) (bool, error)) (err error) {
	if f.stalled == nil {
		return nil
	}
	passing, stop := context.WithCancel(ctx)
	var passer sync.WaitGroup
	passer.Go(func() {
		defer stop()
		committed, _ := f.remembered(passing, brokers) // without them, deletions are repeated and corrected later
		f.stalled.skip(committed)
		f.passDeletions(passing, apply)
	})
	for {
		_, err = f.writer.Write(ctx, f.stalled.messages, f.stalled.publisher(results), f.stalled.debts)
		if !errors.Is(err, feed.ErrStore) || retry.Sleep(passing, lifeEvery) != nil {
			break
		}
	}
	stop()
	if passer.Wait(); err != nil {
		return err
	}
	if err := f.correct(ctx, results); err != nil {
		return err
	}
	f.stalled = nil
	return nil
}

// correct publishes the newer result again for each that the stalled feed may have published too late.
// The next session would not, because it begins behind what other nodes have committed meanwhile.
func (f *Feed) correct(ctx context.Context, results *producer) error {
	s := f.stalled
	if err := s.unchecked.Check(ctx, s.debts); err != nil || len(s.debts) == 0 {
		return err
	}
	client, err := f.consumer(s.at)
	if err != nil {
		return err
	}
	defer client.Close()
	return f.pay(ctx, s.debts, client, s.at, results)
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
		err = s.publisher(results)(ctx, early)
		if _, skipped := errors.AsType[*feed.SkippedResults](err); err != nil && !skipped {
			return
		}
		if maps.Copy(s.ahead, y.next); y.moved || y.oversized {
			return
		}
	}
}
