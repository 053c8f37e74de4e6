package kafka_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/feed/kafka"
	"github.com/edgecache/edgecache/registry/feed/kafka/kafkatest"
)

// Each case loses messages that nobody has read. Everything is invalidated once
// then, and reading goes on with the messages that are there.
func TestMessagesThatNobodyReadAreReportedOnce(t *testing.T) {
	for _, c := range []struct {
		name string
		lose func(t *testing.T, writer *kgo.Client, topic string)
		want []string // what the feed says next
		why  string
	}{
		{"deleted", func(t *testing.T, writer *kgo.Client, topic string) {
			write(t, writer, topic, "b", "c", "d")
			var before kadm.Offsets
			before.Add(kadm.Offset{Topic: topic, At: 3})
			if _, err := kadm.NewClient(writer).DeleteRecords(t.Context(), before); err != nil {
				t.Fatal(err)
			}
		}, []string{"!", "d"}, "messages 1 to 2 were deleted before anybody read them"},
		{"created anew", func(t *testing.T, writer *kgo.Client, topic string) {
			recreate(t, writer, topic)
			write(t, writer, topic, "b", "c", "d") // more than there were
		}, []string{"!"}, "group edgecache-TOPIC has committed no offset"}, // Kafka forgot it with the topic
		{"created anew before a commit", func(t *testing.T, writer *kgo.Client, topic string) {
			write(t, writer, topic, "b")
			var other kadm.Offsets
			other.Add(kadm.Offset{Topic: topic, At: 2, LeaderEpoch: -1, Metadata: "of another topic"})
			if err := kadm.NewClient(writer).CommitAllOffsets(t.Context(), "edgecache-"+topic, other); err != nil {
				t.Fatal(err)
			}
		}, []string{"!", "a", "b"}, "the topic was deleted and created anew"},
		{"offsets expired", func(t *testing.T, writer *kgo.Client, topic string) {
			write(t, writer, topic, "b")
			if _, err := kadm.NewClient(writer).DeleteGroups(t.Context(), "edgecache-"+topic); err != nil {
				t.Fatal(err)
			}
		}, []string{"!"}, "group edgecache-TOPIC has committed no offset"},
		{"the brokers lost messages", func(t *testing.T, writer *kgo.Client, topic string) {
			var ahead kadm.Offsets
			ahead.Add(kadm.Offset{Topic: topic, At: 10, LeaderEpoch: -1})
			if err := kadm.NewClient(writer).CommitAllOffsets(t.Context(), "edgecache-"+topic, ahead); err != nil {
				t.Fatal(err)
			}
		}, []string{"!"}, "offset 9 was read, but the last message is 0: the brokers have lost messages"},
	} {
		t.Run(c.name, func(t *testing.T) {
			withBrokers(t, func(t *testing.T, b *kafkatest.Broker) {
				name, writer := topic(t, b, 1)
				o := kafka.Options{Topic: registry.Strings{name}}
				r := begin(t, b, o)
				write(t, writer, name, "a")
				r.reads(t, "a")
				lag(t, writer, name, 0)
				_ = r.stop() // returns that the context has ended
				c.lose(t, writer, name)
				r = follow(t, b, o)
				r.reads(t, c.want...)
				if want := strings.ReplaceAll("topic TOPIC, partition 0: "+c.why, "TOPIC", name); r.dataError != want {
					t.Errorf("got %q, want %q", r.dataError, want)
				}
				r.lives(t)
				lag(t, writer, name, 0)
				_ = r.stop()
				write(t, writer, name, "z")
				follow(t, b, o).reads(t, "z")
			})
		})
	}
}

func recreate(t *testing.T, writer *kgo.Client, topic string) {
	t.Helper()
	if _, err := kadm.NewClient(writer).DeleteTopic(t.Context(), topic); err != nil {
		t.Fatal(err)
	}
	writer.PurgeTopicsFromClient(topic)
	create(t, writer, topic, 1)
}

func TestATopicIsCreatedAnewWhileItIsRead(t *testing.T) {
	withBrokers(t, func(t *testing.T, b *kafkatest.Broker) {
		name, writer := topic(t, b, 1)
		r := begin(t, b, kafka.Options{Topic: registry.Strings{name}})
		write(t, writer, name, "a")
		r.reads(t, "a")
		recreate(t, writer, name)
		write(t, writer, name, "b")
		again := sync.OnceFunc(func() {
			if err := r.stop(); !errors.Is(err, kerr.UnknownTopicOrPartition) {
				t.Fatalf("the feed ended with %v", err)
			}
			r.follow(t, b, kafka.Options{Topic: registry.Strings{name}, Begin: "oldest"})
		})
		r.await(t, "a loss, and b", func(r *reader) bool {
			select {
			case <-r.done: // the feed has looked while there was no topic, and a node begins again then
				again()
			default:
			}
			return slices.Equal(slices.Compact(slices.Clone(r.names)), []string{"a", "!", "b"})
		})
	})
}

func TestWhereAFeedBeginsForTheFirstTime(t *testing.T) {
	withBrokers(t, func(t *testing.T, b *kafkatest.Broker) {
		name, writer := topic(t, b, 1)
		write(t, writer, name, "a", "b")
		oldest := follow(t, b, kafka.Options{Topic: registry.Strings{name}, Name: name + "-oldest", Begin: "oldest"})
		oldest.reads(t, "!", "a", "b")
		newest := follow(t, b, kafka.Options{Topic: registry.Strings{name}})
		newest.reads(t, "!") // what was read from the registry before may be older than the messages
		newest.lives(t)
		write(t, writer, name, "c")
		newest.reads(t, "!", "c")
		if want := fmt.Sprintf("topic %s, partition 0: group edgecache-%[1]s has committed no offset", name); newest.dataError != want {
			t.Errorf("got %q, want %q", newest.dataError, want)
		}
	})
}
