package kafka_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/feed"
	"github.com/edgecache/edgecache/registry/feed/kafka"
	"github.com/edgecache/edgecache/registry/feed/kafka/kafkatest"
)

// patience is how long a test waits for something that takes milliseconds on an
// idle machine.
const patience = time.Minute

// topic returns a new topic, whose name is also that of the feeds in a test, and
// a client that writes to it.
func topic(t *testing.T, b *kafkatest.Broker, partitions int32) (name string, writer *kgo.Client) {
	t.Helper()
	name = strings.NewReplacer("/", ".", " ", "-").Replace(t.Name()) + fmt.Sprintf(".%x", time.Now().UnixNano())
	writer, err := kgo.NewClient(kgo.SeedBrokers(b.Address), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchMaxBytes(90_000_000), kgo.MaxBufferedBytes(200_000_000), kgo.MetadataMinAge(50*time.Millisecond), kgo.ProducerLinger(0))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(writer.Close)
	create(t, writer, name, partitions)
	return name, writer
}

func create(t *testing.T, writer *kgo.Client, topic string, partitions int32) {
	t.Helper()
	if err := kafkatest.CreateTopic(t.Context(), writer, topic, partitions); err != nil {
		t.Fatal(err)
	}
}

// write writes messages with these keys to the first partition.
func write(t *testing.T, writer *kgo.Client, topic string, keys ...string) {
	t.Helper()
	for _, key := range keys {
		send(t, writer, &kgo.Record{Topic: topic, Key: []byte(key), Value: []byte("new")})
	}
}

// writeTo writes a message to a partition, once the client knows it.
func writeTo(t *testing.T, writer *kgo.Client, topic string, partition int32, key string) {
	t.Helper()
	for end := time.Now().Add(patience); ; time.Sleep(50 * time.Millisecond) {
		err := writer.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Partition: partition, Key: []byte(key)}).FirstErr()
		if err == nil {
			return
		}
		if time.Now().After(end) {
			t.Fatal(err)
		}
		writer.ForceMetadataRefresh() // it may have asked before the broker knew of a new partition, and would not ask again for minutes
	}
}

func send(t *testing.T, writer *kgo.Client, records ...*kgo.Record) {
	t.Helper()
	if err := writer.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
		t.Fatal(err)
	}
}

// A reader follows a feed, and notes what it says.
type reader struct {
	stop func() error // returns why the feed ended
	done chan struct{}

	mu        sync.Mutex // protects the fields below
	names     []string   // of the changes; ! is a batch with Lost
	skipped   int
	dataError string
	trouble   string
	cause     fault.Cause // of the last trouble, by its type alone
	alive     int
	refuse    error // what apply returns
	forget    bool  // apply returns that the place must not be remembered
}

func follow(t *testing.T, b *kafkatest.Broker, o kafka.Options) *reader {
	t.Helper()
	r := &reader{}
	r.follow(t, b, o)
	return r
}

// begin follows a feed for the first time. Everything is invalidated then.
func begin(t *testing.T, b *kafkatest.Broker, o kafka.Options) *reader {
	t.Helper()
	r := follow(t, b, o)
	r.reads(t, "!")
	r.mu.Lock()
	defer r.mu.Unlock()
	r.names = nil
	return r
}

func (r *reader) follow(t *testing.T, b *kafkatest.Broker, o kafka.Options) {
	t.Helper()
	mapper, err := feed.MappingDefaults().Compile()
	if err != nil {
		t.Fatal(err)
	}
	o.Address = registry.Strings{b.Address}
	if o.Name == "" {
		o.Name = o.Topic[0]
	}
	f, err := kafka.New(o, mapper)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		// A node begins again after any error. Here that is only for a broker that has
		// no coordinator of groups yet, or is slow because the machine is busy.
		again := []error{kerr.CoordinatorNotAvailable, kerr.NotCoordinator, context.DeadlineExceeded}
		for err = context.DeadlineExceeded; slices.ContainsFunc(again, func(e error) bool { return errors.Is(err, e) }); {
			err = f.Follow(ctx, r.apply)
		}
	}()
	r.done, r.stop = done, func() error { cancel(); <-done; return err }
	t.Cleanup(func() { _ = r.stop() })
}

func (r *reader) apply(b registry.Batch) (remember bool, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if b.Ahead {
		return true, nil
	}
	r.alive++
	if r.refuse != nil {
		return false, r.refuse
	}
	if b.Lost {
		r.names = append(r.names, "!")
	}
	for _, c := range b.Changes {
		r.names = append(r.names, c.Selector.Key.Name)
	}
	r.skipped += b.Skipped
	if r.trouble = ""; b.Trouble != nil {
		r.trouble, r.cause = b.Trouble.Error(), fault.CauseOf(testkit.Wordless(b.Trouble))
	}
	if b.DataError != nil {
		r.dataError = b.DataError.Error()
	}
	return !r.forget, nil
}

// await waits until the reader is as expected.
func (r *reader) await(t *testing.T, what string, is func(*reader) bool) {
	t.Helper()
	for end := time.Now().Add(patience); ; time.Sleep(5 * time.Millisecond) {
		r.mu.Lock()
		ok, said := is(r), fmt.Sprintf("%.300s, skipped %d, data error %q, trouble %q", strings.Join(r.names, " "), r.skipped, r.dataError, r.trouble)
		r.mu.Unlock()
		if ok {
			return
		}
		if time.Now().After(end) {
			t.Fatalf("want %s, got %s; the feed ended with %v", what, said, r.stop())
		}
	}
}

// reads waits until the reader has got exactly these names.
func (r *reader) reads(t *testing.T, names ...string) {
	t.Helper()
	r.await(t, fmt.Sprint(names), func(r *reader) bool { return slices.Equal(r.names, names) })
}

// lives waits until the reader follows the feed.
func (r *reader) lives(t *testing.T) {
	t.Helper()
	r.mu.Lock()
	before := r.alive
	r.mu.Unlock()
	r.await(t, "a sign of life", func(r *reader) bool { return r.alive > before })
}

// ended waits until the feed ends by itself, and returns its error.
func (r *reader) ended(t *testing.T) error {
	t.Helper()
	select {
	case <-r.done:
		return r.stop()
	case <-time.After(patience):
		t.Fatal("the feed does not end")
		return nil
	}
}

var errDisk = errors.New("the disk is full")

// lag waits until the group of a feed lags this many messages behind.
func lag(t *testing.T, writer *kgo.Client, topic string, want int64) {
	t.Helper()
	got := int64(-1)
	for end := time.Now().Add(patience); got != want; time.Sleep(20 * time.Millisecond) {
		lags, err := kadm.NewClient(writer).Lag(t.Context(), "edgecache-"+topic)
		if err != nil {
			t.Fatal(err)
		}
		if l := lags["edgecache-"+topic]; l.Error() == nil && len(l.Lag[topic]) > 0 {
			got = l.Lag.Total()
		}
		if time.Now().After(end) {
			t.Fatalf("the group lags %d messages behind, want %d; %+v", got, want, lags)
		}
	}
}
