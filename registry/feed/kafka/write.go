package kafka

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/feed"
)

// finishLimit is how long a session that has ended may go on writing and publishing.
// If it stopped halfway, its last results could be older than those of its successor.
// So it outlasts the wait for the broker's confirmation, and the check that follows.
const finishLimit = 2 * callTimeout

// finishing returns a context that ends some time after ctx.
func (f *Feed) finishing(ctx context.Context) (context.Context, context.CancelFunc) {
	late, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() { time.AfterFunc(f.finish, cancel) })
	return late, func() { stop(); cancel() }
}

// batchOf returns what messages say. A feed that writes applies them first.
func (s *session) batchOf(ctx context.Context, y *yield) (registry.Batch, error) {
	if s.f.writer == nil {
		return s.f.mapper.Batch(y.messages), nil
	}
	late, cancel := s.f.finishing(ctx)
	defer cancel()
	var sent []feed.Result
	b, err := s.f.writer.Write(late, y.messages, func(ctx context.Context, results []feed.Result) error {
		sent = results
		return s.results.publish(ctx, results)
	}, s.debts)
	if err != nil && ctx.Err() == nil {
		s.f.stalled = &stall{messages: y.messages, at: s.places, ahead: maps.Clone(s.places), since: s.began,
			unchecked: feed.NewUnchecked(s.f.writer), debts: s.debts}
		s.f.stalled.unchecked.Add(sent)
		// Some may be written, and lookups must not wait for the rest. The place stays.
		_, _ = s.sink(registry.Batch{Changes: b.Changes, Trouble: err})
	}
	return b, err
}

// pay reads on until the debts are paid or the time for that is over, see [feed.Debts]. The client stands at these places.
func (f *Feed) pay(ctx context.Context, debts feed.Debts, client *kgo.Client, at map[part]place, results *producer) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), f.finish)
	defer cancel()
	for len(debts) > 0 && ctx.Err() == nil {
		y := yieldOf(client.PollRecords(ctx, mostRecords), at)
		if err := f.writer.Pay(ctx, y.messages, results.publish, debts); err != nil && ctx.Err() == nil {
			return err
		}
	}
	return nil
}

// anchor commits the places of partitions that have none. Otherwise a successor would
// begin at the newest message, and nobody would write those in between.
func (s *session) anchor(ctx context.Context, known map[part]place) error {
	var offsets kadm.Offsets
	for p, at := range s.places {
		if _, ok := known[p]; !ok {
			offsets.Add(at.offset(p))
		}
	}
	if len(offsets) == 0 {
		return nil
	}
	if err := s.brokers.CommitAllOffsets(ctx, s.f.o.Group, offsets); err != nil {
		return fmt.Errorf("group %s: offsets cannot be committed: %w", s.f.o.Group, explain(err))
	}
	return nil
}

const (
	// usualBatch fits the limit that Kafka's topics have by default. Larger results
	// have a client of their own, so that small ones never add up to more.
	usualBatch  = 1_000_000
	largeResult = usualBatch / 2
)

// A producer publishes results. It connects when the first one comes.
type producer struct {
	f            *Feed
	usual, large *kgo.Client
}

func (p *producer) close() {
	for _, client := range []*kgo.Client{p.usual, p.large} {
		if client != nil {
			client.Close()
		}
	}
}

func (p *producer) clientFor(r *kgo.Record) (_ *kgo.Client, err error) {
	size := len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		size += len(h.Key) + len(h.Value)
	}
	client, most := &p.usual, int32(usualBatch)
	if size > largeResult {
		client, most = &p.large, int32(p.f.o.MaxBytes)
	}
	if *client == nil {
		*client, err = kgo.NewClient(append(slices.Clip(p.f.common), kgo.ProducerLinger(0),
			kgo.ProducerBatchMaxBytes(most), kgo.BrokerMaxWriteBytes(max(most, 100<<20)))...)
	}
	return *client, err
}

// publish is send, but skips the results that are too large for the topic. A broker refuses
// whole batches, so halving finds these. Some others may be published twice.
func (p *producer) publish(ctx context.Context, results []feed.Result) error {
	var skipped feed.SkippedResults
	for length := len(results); len(results) > 0; {
		length = min(length, len(results))
		switch err := p.send(ctx, results[:length]); {
		case err == nil:
			results, length = results[length:], 2*length
		case !tooLarge(err):
			return err
		case length > 1:
			length /= 2
		default:
			if skipped.Count++; skipped.First == nil {
				skipped.First, skipped.Err = results[0].Of, fmt.Errorf("raise max.message.bytes of %w", err)
			}
			results = results[1:]
		}
	}
	if skipped.Count > 0 {
		return &skipped
	}
	return nil
}

func tooLarge(err error) bool {
	return errors.Is(err, kerr.MessageTooLarge) || errors.Is(err, kerr.RecordListTooLarge)
}

// send returns when all replicas in sync have the results.
func (p *producer) send(ctx context.Context, results []feed.Result) error {
	topic := p.f.o.Results.Topic
	answers, waiting := make(chan error, len(results)), 0
	for i, r := range results {
		record := recordOf(topic, r)
		client, err := p.clientFor(record)
		if err != nil {
			return err
		}
		client.Produce(ctx, record, func(_ *kgo.Record, err error) { answers <- err })
		if waiting++; client == p.usual && i < len(results)-1 {
			continue
		}
		var refused error // the others are awaited, so that none of them shares a batch with the next try
		for ; waiting > 0; waiting-- {
			if err := await(ctx, answers); tooLarge(err) {
				refused = err
			} else if err != nil {
				return fmt.Errorf("topic %s: %w", topic, explainPublishing(err))
			}
		}
		if refused != nil {
			return fmt.Errorf("topic %s: %w", topic, refused)
		}
	}
	return nil
}

// await has a limit of its own, since the client gives up on no record that it has sent.
func await(ctx context.Context, answers <-chan error) error {
	select {
	case err := <-answers:
		return err
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(callTimeout):
		return fmt.Errorf("no confirmation within %s", callTimeout)
	}
}

func explainPublishing(err error) error {
	if errors.Is(err, kerr.TopicAuthorizationFailed) {
		return fmt.Errorf("the user needs the right to write to the topic (%w)", kerr.TopicAuthorizationFailed)
	}
	return explain(err)
}

func recordOf(topic string, r feed.Result) *kgo.Record {
	record := &kgo.Record{Topic: topic, Key: r.Key, Value: r.Value, Headers: slices.Clone(r.Of.Native.(*kgo.Record).Headers)}
	for i, h := range record.Headers {
		if h.Key == r.Header && r.Header != "" {
			record.Headers[i].Value = []byte(r.Word)
		}
	}
	return record
}
