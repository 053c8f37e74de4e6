package kafka_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/feed/kafka"
)

// stalledFeed returns a feed that has failed to write a. The store stays down.
func (p *pipeline) stalledFeed() *kafka.Feed {
	create(p.t, p.client, p.done, 1)
	p.down = errDisk
	f := p.feed()
	r, _ := p.follow(f, false)
	r.reads(p.t, "!")
	p.set("a", "1")
	if err := r.ended(p.t); !errors.Is(err, errDisk) {
		p.t.Fatalf("without the store: %v", err)
	}
	return f
}

func (p *pipeline) delete(name string, at time.Time) {
	send(p.t, p.client, &kgo.Record{Topic: p.topic, Key: []byte(name), Timestamp: at,
		Headers: []kgo.RecordHeader{{Key: "trace", Value: []byte("7")}, {Key: "op", Value: []byte("delete")}}})
}

// standIn lets another node apply and commit all messages. Then the store is down again.
func (p *pipeline) standIn() {
	p.with(func() { p.down = nil })
	other, _ := p.follow(p.feed(), false)
	lag(p.t, p.client, p.topic, 0)
	_ = other.stop()
	p.with(func() { p.down = errDisk })
}

func (p *pipeline) lastResultOf(name string) string {
	for _, result := range slices.Backward(p.results()) {
		if strings.HasPrefix(result, name+"=") {
			return result
		}
	}
	return ""
}

// freshMillisecond returns a time that is, also in Kafka's milliseconds, after all earlier events and before all later ones.
func freshMillisecond() time.Time {
	time.Sleep(2 * time.Millisecond)
	defer time.Sleep(2 * time.Millisecond)
	return time.Now()
}

func TestDeletionsArePassedOnWhileTheStoreIsDown(t *testing.T) {
	p := newPipeline(t)
	f := p.stalledFeed()
	for name, at := range map[string]time.Time{"b": time.Now().Add(time.Second), "long-ago": time.Now().Add(-time.Hour)} {
		p.delete(name, at)
	}
	ctx, cancel := context.WithCancel(t.Context())
	var following sync.WaitGroup
	defer following.Wait()
	defer cancel()
	var hard []string // the store's lock protects it
	following.Go(func() {
		_ = f.Follow(ctx, func(b registry.Batch) (bool, error) {
			for _, c := range b.Changes {
				if b.Ahead && c.Hard {
					p.with(func() { hard = append(hard, c.Selector.Key.Name) })
				}
			}
			return true, nil
		})
	})
	testkit.Until(t, "both deletions are invalidated", func() (both bool) { p.with(func() { both = len(hard) == 2 }); return both })
	testkit.Until(t, "the one that cannot have lost has a result", func() bool { return slices.Equal(p.results(), []string{"b= 7 delete"}) })
	lag(t, p.client, p.topic, 3)

	p.with(func() { p.down = nil })
	lag(t, p.client, p.topic, 0)
	if p.value("a") != "1" {
		t.Errorf("the write that has waited is lost; the results are %q", p.results())
	}
}

func TestAStalledFeedRepeatsNoDeletionThatAnotherNodeHasCommitted(t *testing.T) {
	p := newPipeline(t)
	f := p.stalledFeed()
	p.delete("b", freshMillisecond())
	p.set("b", "2")
	p.standIn()
	p.delete("c", freshMillisecond())
	p.follow(f, false)
	testkit.Until(t, "the new deletion has a result", func() bool { return p.lastResultOf("c") != "" })
	if p.lastResultOf("b") != "b=2 7 stored" {
		t.Errorf("the results are %q, want b=2 as the last of b", p.results())
	}
}

func TestAnEarlyDeletionThatHasLostIsFollowedByTheWinner(t *testing.T) {
	p := newPipeline(t)
	f := p.stalledFeed()
	earlier := freshMillisecond()
	p.set("b", "2")
	p.standIn()
	p.delete("b", earlier)
	r, _ := p.follow(f, false)
	testkit.Until(t, "the deletion has a result", func() bool { return p.lastResultOf("b") == "b= 7 delete" })
	p.with(func() { p.down = nil })
	r.reads(t, "b")
	if p.lastResultOf("b") != "b=2 7 stored" || p.value("b") != "2" {
		t.Errorf("the results are %q, and the value is %q; want 2 at last", p.results(), p.value("b"))
	}
}

func TestALateResultIsCorrectedAlthoughTheStoreFailsRightAfterIt(t *testing.T) {
	p := newPipeline(t)
	create(t, p.client, p.done, 1)
	frozen, thaw := p.freezeAfterNextWrite()
	f := p.feed()
	r, _ := p.follow(f, true)
	r.reads(t, "!")
	p.set("a", "1")
	<-frozen
	p.set("a", "2")
	p.standIn()
	close(thaw)
	if err := r.ended(t); !errors.Is(err, errDisk) || p.lastResultOf("a") != "a=1 7 stored" {
		t.Fatalf("the feed ended with %v, after the results %q", err, p.results())
	}
	p.with(func() { p.down = nil })
	r, _ = p.follow(f, false)
	r.lives(t)
	if p.lastResultOf("a") != "a=2 7 stored" {
		t.Errorf("the results are %q, want 2 at last", p.results())
	}
}

func TestAFeedThatWritesSkipsNoBatchForItsSize(t *testing.T) {
	p := newPipeline(t)
	create(t, p.client, p.done, 1)
	p.maxBytes = 1 << 20
	r, _ := p.follow(p.feed(), false)
	r.reads(t, "!")
	p.set("large", strings.Repeat("2", 2<<20))
	if err := r.ended(t); err == nil || !strings.Contains(err.Error(), "until max_bytes is raised") {
		t.Fatalf("the feed ended with %v", err)
	}
	p.maxBytes = 0
	r, _ = p.follow(p.feed(), false)
	r.reads(t, "large")
}
