package kafka_test

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/feed"
	"github.com/edgecache/edgecache/registry/feed/kafka"
	"github.com/edgecache/edgecache/registry/feed/kafka/kafkatest"
)

// A store keeps the last write of each name.
type store struct {
	mu   sync.Mutex // protects the fields below
	last map[string]feed.Write
	down error
	then func() // is called once, after the next writes
}

func (s *store) with(do func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	do()
}

func (s *store) value(name string) (text string) {
	s.with(func() { text = string(s.last[name].Value) })
	return text
}

func (*store) Check(feed.Write) error { return nil }

func (s *store) Apply(_ context.Context, writes []feed.Write) (outcomes []feed.Outcome, err error) {
	var then func()
	s.with(func() {
		if err = s.down; err != nil {
			return
		}
		then, s.then = s.then, nil
		for _, w := range writes {
			if s.last[w.Name].Stamp > w.Stamp {
				outcomes = append(outcomes, feed.Older)
			} else {
				s.last[w.Name], outcomes = w, append(outcomes, feed.Current)
			}
		}
	})
	if then != nil {
		then()
	}
	return outcomes, err
}

func (*store) Announce(context.Context) {}

func (s *store) Overtaken(_ context.Context, writes []feed.Write) (overtaken []bool, err error) {
	s.with(func() {
		err = s.down
		for _, w := range writes {
			overtaken = append(overtaken, s.last[w.Name].Stamp > w.Stamp)
		}
	})
	return overtaken, err
}

// A pipeline is a topic of writes, a store, and the name of a topic for results.
type pipeline struct {
	*store
	t           *testing.T
	address     string
	topic, done string
	client      *kgo.Client
	maxBytes    registry.Size // of further feeds; 0: the default
}

func newPipeline(t *testing.T) *pipeline {
	t.Parallel()
	b, err := kafkatest.InMemory(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { b.Kill() })
	p := &pipeline{store: &store{last: map[string]feed.Write{}}, t: t, address: b.Address, done: "done"}
	p.topic, p.client = topic(t, b, 1)
	return p
}

func (p *pipeline) feed() *kafka.Feed {
	m := feed.MappingDefaults()
	m.Value, m.Action, m.Actions = "body", "header/op", map[string]string{"set": "change"}
	mapper, err := m.Compile()
	if err != nil {
		p.t.Fatal(err)
	}
	o := kafka.Defaults()
	o.Address, o.Topic, o.Name = registry.Strings{p.address}, registry.Strings{p.topic}, p.topic
	o.Write, o.Store, o.Results = true, p.store, feed.Results{Topic: p.done, Change: "stored"}
	o.MaxBytes = p.maxBytes
	f, err := kafka.New(o, mapper)
	if err != nil {
		p.t.Fatal(err)
	}
	f.FinishWithin(patience)
	return f
}

// follow calls Follow once. The reader never lets the feed remember its place if
// forget is true.
func (p *pipeline) follow(f *kafka.Feed, forget bool) (*reader, context.CancelFunc) {
	ctx, cancel := context.WithCancel(context.Background())
	r := &reader{done: make(chan struct{}), forget: forget}
	var err error
	go func() {
		defer close(r.done)
		err = f.Follow(ctx, r.apply)
	}()
	r.stop = func() error { cancel(); <-r.done; return err }
	p.t.Cleanup(func() { _ = r.stop() })
	return r, cancel
}

func (p *pipeline) set(name, value string) {
	send(p.t, p.client, &kgo.Record{Topic: p.topic, Key: []byte(name), Value: []byte(value),
		Headers: []kgo.RecordHeader{{Key: "trace", Value: []byte("7")}, {Key: "op", Value: []byte("set")}}})
}

// freezeAfterNextWrite holds up the reader that writes next before it publishes, until thaw is closed.
func (p *pipeline) freezeAfterNextWrite() (frozen, thaw chan struct{}) {
	frozen, thaw = make(chan struct{}), make(chan struct{})
	p.then = func() {
		close(frozen)
		select {
		case <-thaw:
		case <-p.t.Context().Done():
		}
	}
	return frozen, thaw
}

// results returns all that has been published.
func (p *pipeline) results() (list []string) {
	ctx, cancel := context.WithTimeout(p.t.Context(), patience)
	defer cancel()
	ends, err := kadm.NewClient(p.client).ListEndOffsets(ctx, p.done)
	if err != nil {
		p.t.Fatal(err)
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(p.address), kgo.ConsumeTopics(p.done))
	if err != nil {
		p.t.Fatal(err)
	}
	defer client.Close()
	for int64(len(list)) < ends[p.done][0].Offset && ctx.Err() == nil {
		for _, r := range client.PollFetches(ctx).Records() {
			list = append(list, fmt.Sprintf("%s=%.5s %s %s", r.Key, r.Value, r.Headers[0].Value, r.Headers[1].Value))
		}
	}
	return list
}

func TestNoWriteIsLostWhileTheStoreOrTheTopicOfResultsIsDown(t *testing.T) {
	p := newPipeline(t)
	p.down = errDisk
	f := p.feed()
	r, _ := p.follow(f, true) // so nothing but the start can have been committed
	r.reads(t, "!")
	p.set("a", "1")
	if err := r.ended(t); !errors.Is(err, errDisk) {
		t.Fatalf("without the store: %v", err)
	}
	p.with(func() { p.down = nil })
	r, _ = p.follow(f, false)
	if err := r.ended(t); !strings.Contains(fmt.Sprint(err), "results cannot be published: topic done: ") || r.alive > 0 {
		t.Fatalf("without the topic: %v, after %d signs of life", err, r.alive)
	}
	lag(t, p.client, p.topic, 1)

	create(t, p.client, p.done, 1)
	p.set("b", strings.Repeat("2", 2<<20))
	r, _ = p.follow(p.feed(), false) // as another node would
	r.reads(t, "a", "b")
	lag(t, p.client, p.topic, 0)
	if got, want := slices.Sorted(slices.Values(p.results())), []string{"a=1 7 stored", "b=22222 7 stored"}; !slices.Equal(got, want) || p.value("a") != "1" {
		t.Errorf("the results are %q, want %q; the value is %q", got, want, p.value("a"))
	}
}

func TestAnOvertakenReaderPublishesTheNewerResultAgainBeforeItStops(t *testing.T) {
	p := newPipeline(t)
	create(t, p.client, p.done, 1)
	frozen, thaw := p.freezeAfterNextWrite()
	old, depose := p.follow(p.feed(), false)
	old.reads(t, "!")
	p.set("a", "1")
	<-frozen
	p.set("a", "2")
	next, _ := p.follow(p.feed(), false)
	next.reads(t, "a", "a")
	depose()
	close(thaw)
	_ = old.ended(t)
	if got := p.results(); !slices.Contains(got, "a=1 7 stored") || got[len(got)-1] != "a=2 7 stored" || p.value("a") != "2" {
		t.Errorf("the results are %q, and the value is %q; want 2 at last", got, p.value("a"))
	}
}

func TestAResultThatIsTooLargeForItsTopicCostsNoOther(t *testing.T) {
	p := newPipeline(t)
	if _, err := kadm.NewClient(p.client).CreateTopic(t.Context(), 1, 1, map[string]*string{"max.message.bytes": new("2000")}, p.done); err != nil {
		t.Fatal(err)
	}
	r, _ := p.follow(p.feed(), false)
	r.reads(t, "!")
	large := ""
	for len(large) < 20_000 {
		large += rand.Text()
	}
	p.with(func() { // the store waits, so that the last ones share a batch
		p.set("a", "1")
		p.set("b", large)
		p.set("c", "3")
	})
	lag(t, p.client, p.topic, 0)
	got, want := slices.Compact(slices.Sorted(slices.Values(p.results()))), []string{"a=1 7 stored", "c=3 7 stored"}
	if !slices.Equal(got, want) || p.value("b") != large {
		t.Errorf("the results are %q, want %q; the large value has %d bytes", got, want, len(p.value("b")))
	}
}
