package kafka_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/feed/kafka"
	"github.com/edgecache/edgecache/registry/feed/kafka/kafkatest"
)

func TestAnOpenTransactionIsReported(t *testing.T) {
	testkit.Costly(t)
	withBrokers(t, func(t *testing.T, b *kafkatest.Broker) {
		name, plain := topic(t, b, 1)
		r := begin(t, b, kafka.Options{Topic: registry.Strings{name}})
		writer, err := kgo.NewClient(kgo.SeedBrokers(b.Address), kgo.TransactionalID(name), kgo.TransactionTimeout(2*patience))
		if err != nil {
			t.Fatal(err)
		}
		defer writer.Close()
		if err := writer.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		send(t, writer, &kgo.Record{Topic: name, Key: []byte("open")})
		write(t, plain, name, "held back")
		r.await(t, "trouble", func(r *reader) bool {
			return strings.HasPrefix(r.trouble, "topic "+name+", partition 0: messages wait for more than 5s")
		})
		if err := writer.EndTransaction(t.Context(), kgo.TryAbort); err != nil {
			t.Fatal(err)
		}
		r.reads(t, "held back")
		r.await(t, "no trouble", func(r *reader) bool { return r.trouble == "" })
	})
}

func TestAPartitionThatCannotBeReadCostsOnlyItself(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)
	b := &kafkatest.Broker{Address: cluster.ListenAddrs()[0]}
	name, writer := topic(t, b, 2)
	o := kafka.Options{Topic: registry.Strings{name}}
	running := begin(t, b, o)
	lag(t, writer, name, 0)
	fault := cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.ListOffsets, kmsg.Fetch}, Topic: name, Partitions: []int32{1}, Err: kerr.KafkaStorageError, Count: -1})
	named := func(r *reader) bool { return strings.HasPrefix(r.trouble, "topic "+name+", partition 1: ") }
	running.await(t, "the partition in its trouble", named)
	_ = running.stop() // returns that the context has ended

	started := follow(t, b, o)
	started.await(t, "the partition in its trouble", named)
	write(t, writer, name, "a")
	started.reads(t, "a")
	writeTo(t, writer, name, 1, "later")
	fault.Remove()
	started.await(t, "the rest", func(r *reader) bool { return r.trouble == "" && slices.Contains(r.names, "later") })
}
