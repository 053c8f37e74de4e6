package e2e_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry/feed/kafka/kafkatest"
	"github.com/edgecache/edgecache/registry/feed/nats/natstest"
)

// A storedFeed is a broker in which a release leaves its position.
type storedFeed struct {
	keys    string // the type's own settings
	publish func(body string) error
	isSaved func() bool // the broker has a position behind its only message
}

// newTopic starts a broker of Kafka, and returns the keys of a feed of its topic.
func newTopic(t *testing.T) (keys string, writer *kgo.Client) {
	broker, err := kafkatest.InMemory(t.TempDir(), kfake.SeedTopics(1, "changes"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(broker.Kill)
	if writer, err = kgo.NewClient(kgo.SeedBrokers(broker.Address), kgo.DefaultProduceTopic("changes")); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(writer.Close)
	return fmt.Sprintf("type: kafka, address: %q, topic: changes", broker.Address), writer
}

func TestAFeedOfKafkaGoesOnAtThePositionOfEachRelease(t *testing.T) {
	withEachRelease(t, testkit.Release02, func(t *testing.T, r release) {
		keys, writer := newTopic(t)
		storedFeed{
			keys:    keys,
			publish: func(body string) error { return writer.ProduceSync(t.Context(), kgo.StringRecord(body)).FirstErr() },
			isSaved: func() bool {
				offsets, _ := kadm.NewClient(writer).FetchOffsets(t.Context(), "edgecache-events.edge-1") // after an error there is none
				offset, _ := offsets.Lookup("changes", 0)
				return offset.At == 1
			},
		}.goesOnAfter(t, r)
	})
}

func TestAFeedOfNATSGoesOnAtThePositionOfEachRelease(t *testing.T) {
	testkit.Installed(t, "nats")
	withEachRelease(t, testkit.Release02, func(t *testing.T, r release) {
		nats := natstest.Open(t, "")
		nats.Stream(jetstream.StreamConfig{Name: "CHANGES", Subjects: []string{"changes"}})
		storedFeed{
			keys: fmt.Sprintf("type: nats, address: %q, stream: CHANGES", nats.URL()),
			publish: func(body string) error {
				_, err := nats.Publish(t.Context(), "changes", []byte(body))
				return err
			},
			isSaved: func() bool {
				bucket, err := nats.KeyValue(t.Context(), "edgecache")
				if err != nil {
					return false
				}
				position, err := bucket.Get(t.Context(), "events_edge-1")
				return err == nil && strings.Contains(string(position.Value()), `"sequence":1`)
			},
		}.goesOnAfter(t, r)
	})
}

// goesOnAfter demands that this build reads exactly the message that has come since the release stopped.
func (f storedFeed) goesOnAfter(t *testing.T, r release) {
	n := r.start(t, newLedger(t).ledgers()+fmt.Sprintf("feeds: [{name: events, %s, key: /name}]\n", f.keys))
	publish := func(name string) {
		t.Helper()
		if err := f.publish(text(object{"name": name})); err != nil {
			t.Fatal(err)
		}
	}
	follower(t, []*node{n})
	publish("l-read")
	testkit.Until(t, "the release has saved its position", f.isSaved)
	n.stop()
	publish("l-missed")

	n = n.upgraded()
	testkit.Eventually(t, "the missed message is read, and no other", func() error {
		status, err := n.feed()
		if err == nil && (status.LastName != "l-missed" || status.Changes != 1 || status.Lost != 0) {
			err = fmt.Errorf("%+v", status)
		}
		return err
	})
}

func TestALateWriteLosesAgainstTheTimeThatEachReleaseHasLeftInRedis(t *testing.T) {
	testkit.Installed(t, "redis", "redis-server")
	withEachRelease(t, testkit.Release03, func(t *testing.T, r release) {
		redis, address := startRedis(t, "127.0.0.1")
		keys, writer := newTopic(t)
		n := r.start(t, loopback+fmt.Sprintf(`registries: [{name: users, type: redis, address: %q, write: true}]
feeds: [{name: writes, %s, registry: users, write: true, key: /key, value: /value, time: /at}]
`, address, keys))
		now := time.Now()
		write := func(key string, value int, at time.Time) {
			t.Helper()
			if err := writer.ProduceSync(t.Context(), kgo.StringRecord(text(object{"key": key, "value": value, "at": at.UnixMilli()}))).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
		valueOf := func(key string) string {
			value, _ := redis.Do(t.Context(), redis.B().Get().Key(key).Build()).ToString() // a missing key is empty
			return value
		}
		follower(t, []*node{n})
		write("user", 2, now)
		testkit.Until(t, "the release has written", func() bool { return valueOf("user") == "2" })

		n.upgraded()
		write("user", 1, now.Add(-time.Second))
		write("marker", 1, now)
		testkit.Until(t, "this build has read both messages", func() bool { return valueOf("marker") == "1" })
		if got := valueOf("user"); got != "2" {
			t.Errorf("the older write has won: %q", got)
		}
	})
}
