package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/feed"
)

// lifeEvery is how often a feed without messages gives a sign of life.
const lifeEvery = 500 * time.Millisecond

// After many messages at once, the next ones gather for a moment: each batch costs a
// write to the disk and a request to the broker. A full batch means that the feed is
// behind, and it goes on at once.
const (
	manyRecords = 50
	gather      = 10 * time.Millisecond
)

// errMoved ends a session: the partitions have changed, or a place has moved in
// another way than by reading.
var errMoved = errors.New("the partitions have changed")

// A session reads partitions that do not change.
type session struct {
	f       *Feed
	client  *kgo.Client // for everything but reading messages
	brokers *kadm.Client
	topics  map[string]topicState
	lost    error // why changes may have been missed before the session; nil: none were
	first   bool  // the group has never read any of the topics
	sink    func(registry.Batch) (remember bool, err error)
	results *producer
	debts   feed.Debts
	began   time.Time

	mu      sync.Mutex // protects the fields below
	places  map[part]place
	settled bool  // the places may be committed
	missing error // what cannot be read; nil: everything can
	refused error // why the places cannot be committed; nil: they can
	behind  error // where messages wait to be read; nil: nowhere
}

// follow reads messages until the session ends.
func (s *session) follow(ctx context.Context) error {
	if err := s.apply(registry.Batch{Lost: s.lost != nil, First: s.first, DataError: s.lost}, nil); err != nil {
		return err
	}
	client, err := s.f.consumer(s.places)
	if err != nil {
		return err
	}
	defer client.Close()
	// The successor applies these messages too, and reports what fails.
	defer func() { _ = s.f.pay(ctx, s.debts, client, s.places, s.results) }()
	ctx, cancel := context.WithCancelCause(ctx)
	var keeper sync.WaitGroup
	keeper.Go(func() { cancel(s.keep(ctx)) })
	keeper.Go(func() { s.measure(ctx) })
	defer keeper.Wait()
	defer cancel(nil)
	for {
		polled := poll(ctx, client)
		if ctx.Err() != nil && len(s.debts) == 0 { // otherwise these messages may pay a debt
			return context.Cause(ctx)
		}
		if err := s.read(ctx, polled); err != nil || ctx.Err() != nil {
			return cmp.Or(context.Cause(ctx), err)
		}
		if n := polled.NumRecords(); n >= manyRecords && n < mostRecords {
			time.Sleep(gather)
		}
	}
}

// poll returns the next messages, or none after some time.
func poll(ctx context.Context, client *kgo.Client) kgo.Fetches {
	ctx, cancel := context.WithTimeout(ctx, lifeEvery)
	defer cancel()
	return client.PollRecords(ctx, mostRecords)
}

func yieldOf(polled kgo.Fetches, places map[part]place) yield {
	y := yield{next: map[part]place{}}
	polled.EachPartition(func(fetched kgo.FetchTopicPartition) {
		y.add(part{fetched.Topic, fetched.Partition}, places, fetched.FetchPartition)
	})
	return y
}

// read applies what was polled, and moves on behind it.
func (s *session) read(ctx context.Context, polled kgo.Fetches) error {
	y := yieldOf(polled, s.places) // only this goroutine changes the places
	if y.oversized {
		if err := s.stepOver(ctx, &y); err != nil {
			return err
		}
	}
	if y.tooLarge != nil && s.f.writer != nil { // no invalidation makes up for a write
		s.f.tooLarge = fmt.Errorf("messages wait, until max_bytes is raised: %w", y.tooLarge)
		return s.f.tooLarge
	}
	if y.unreadable != nil {
		s.mu.Lock()
		s.missing = y.unreadable
		s.mu.Unlock()
	}
	if y.lost != nil {
		if err := s.apply(registry.Batch{Lost: true, DataError: y.lost}, nil); err != nil {
			return err
		}
	}
	b, err := s.batchOf(ctx, &y)
	if err != nil {
		return err
	}
	if err := s.apply(b, y.next); err != nil {
		return err
	}
	if y.moved {
		return errMoved
	}
	return nil
}

// apply applies a batch. After it, reading goes on at the next places.
func (s *session) apply(b registry.Batch, next map[part]place) error {
	s.mu.Lock()
	b.Trouble = errors.Join(s.missing, s.refused, s.behind)
	s.mu.Unlock()
	remember, err := s.sink(b)
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.Copy(s.places, next)
	s.settled = remember
	return nil
}

// consumer returns a client that reads from these places on.
func (f *Feed) consumer(places map[part]place) (*kgo.Client, error) {
	offsets := map[string]map[int32]kgo.Offset{}
	for p, at := range places {
		if offsets[p.topic] == nil {
			offsets[p.topic] = map[int32]kgo.Offset{}
		}
		offsets[p.topic][p.partition] = kgo.NewOffset().At(at.next).WithEpoch(at.epoch)
	}
	return kgo.NewClient(append(slices.Clip(f.common), kgo.ConsumePartitions(offsets), kgo.ConsumeResetOffset(kgo.NoResetOffset()),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords())...)
}
