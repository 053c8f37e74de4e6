package kafka

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/feed"
)

const (
	// fetchBytes is what a broker sends at most at a time, unless a single batch
	// is larger. It bounds the memory of a feed that has much to catch up on.
	fetchBytes = 8 << 20

	// A node that cannot reach any broker reports it after about callTimeout.
	callTimeout = 5 * time.Second
	callRetries = 2

	// mostRecords bounds what becomes one batch.
	mostRecords = 10_000
)

// A Feed reads topics of Kafka. It implements [registry.Feed].
type Feed struct {
	o      Options
	mapper *feed.Mapper
	common []kgo.Opt // of every client

	writer   *feed.Writer  // nil: the feed only invalidates
	stalled  *stall        // nil: the last call of Follow has written and published all that it read
	tooLarge error         // the batch at which a feed that writes has stopped for good; nil: there is none
	finish   time.Duration // finishLimit, except in tests
}

// New returns a feed of the messages that m can read. It connects to nothing yet.
func New(o Options, m *feed.Mapper) (*Feed, error) {
	if err := o.Validate(); err != nil {
		return nil, err
	}
	o = o.withDefaults()
	brokers, encrypted, err := o.brokers()
	if err != nil {
		return nil, err
	}
	f := &Feed{o: o, mapper: m, finish: finishLimit, common: []kgo.Opt{
		kgo.SeedBrokers(brokers...), kgo.ClientID("edgecache"),
		kgo.MetadataMinAge(keepEvery / 2), // otherwise it would answer from memory
		kgo.RequestRetries(callRetries), kgo.RetryTimeout(callTimeout),
		kgo.FetchMaxBytes(min(fetchBytes, int32(o.MaxBytes))),
		kgo.BrokerMaxReadBytes(int32(o.MaxBytes) + 64<<10), kgo.MaxDecompressBatchBytes(int(o.MaxBytes)),
	}}
	if o.Write {
		if f.writer, err = feed.NewWriter(m, o.Writing, o.Store); err != nil {
			return nil, err
		}
	}
	d := new(dialer)
	f.common = append(f.common, kgo.Dialer(d.dial))
	if encrypted {
		secure, err := o.TLS.Load(nil)
		if err != nil {
			return nil, err
		}
		d.secure = &secure
	}
	if o.SASL != "" {
		f.common = append(f.common, kgo.SASL(f.o.mechanisms()[o.SASL]))
	}
	return f, nil
}

// Follow implements [registry.Feed].
func (f *Feed) Follow(ctx context.Context, apply func(registry.Batch) (bool, error)) error {
	return withCause(f.follow(ctx, func(b registry.Batch) (bool, error) {
		b.Trouble = withCause(b.Trouble)
		return apply(b)
	}))
}

func (f *Feed) follow(ctx context.Context, apply func(registry.Batch) (bool, error)) error {
	if f.tooLarge != nil { // another session would only seem to be back
		return f.tooLarge
	}
	client, err := kgo.NewClient(f.common...)
	if err != nil {
		return err
	}
	defer client.Close()
	results := &producer{f: f}
	defer results.close()
	if err := f.resume(ctx, kadm.NewClient(client), results, apply); err != nil {
		return err
	}
	places := map[part]place{} // also of topics that are gone: one may be created anew
	for {
		s, err := f.start(ctx, client, places)
		if err != nil {
			return f.inWords(err)
		}
		s.sink, s.results, s.debts, s.began = apply, results, feed.Debts{}, time.Now()
		if err := s.follow(ctx); f.stalled != nil {
			return err
		} else if !errors.Is(err, errMoved) {
			return f.inWords(err)
		}
		maps.Copy(places, s.places)
	}
}

// inWords says of an error that only tells of a deadline or of the end of a
// connection what that means.
func (f *Feed) inWords(err error) error {
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return fmt.Errorf("the brokers do not answer: %w", err)
	case errors.Is(err, io.EOF) && f.o.SASL != "":
		return fmt.Errorf("the broker closed the connection, maybe because it refuses the login: %w", err)
	}
	return err
}
