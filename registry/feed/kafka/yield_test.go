package kafka_test

import (
	"bytes"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/feed/kafka"
	"github.com/edgecache/edgecache/registry/feed/kafka/kafkatest"
)

func TestMessagesOfAllCodecs(t *testing.T) {
	withBrokers(t, func(t *testing.T, b *kafkatest.Broker) {
		name, _ := topic(t, b, 1)
		r := begin(t, b, kafka.Options{Topic: registry.Strings{name}})
		var want []string
		for codec, compression := range map[string]kgo.CompressionCodec{
			"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(), "lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
		} {
			writer, err := kgo.NewClient(kgo.SeedBrokers(b.Address), kgo.ProducerBatchCompression(compression))
			if err != nil {
				t.Fatal(err)
			}
			send(t, writer, &kgo.Record{Topic: name, Key: []byte(codec), Value: bytes.Repeat([]byte("x"), 10_000)})
			writer.Close()
			want = append(want, codec)
			r.reads(t, want...)
		}
	})
}

func TestOnlyCommittedTransactionsAreRead(t *testing.T) {
	withBrokers(t, func(t *testing.T, b *kafkatest.Broker) {
		name, plain := topic(t, b, 1)
		r := begin(t, b, kafka.Options{Topic: registry.Strings{name}})
		writer, err := kgo.NewClient(kgo.SeedBrokers(b.Address), kgo.TransactionalID(name))
		if err != nil {
			t.Fatal(err)
		}
		defer writer.Close()
		for _, step := range []struct {
			key string
			end kgo.TransactionEndTry
		}{{"aborted", kgo.TryAbort}, {"committed", kgo.TryCommit}} {
			if err := writer.BeginTransaction(); err != nil {
				t.Fatal(err)
			}
			send(t, writer, &kgo.Record{Topic: name, Key: []byte(step.key)})
			if err := writer.EndTransaction(t.Context(), step.end); err != nil {
				t.Fatal(err)
			}
		}
		r.reads(t, "committed")
		lag(t, plain, name, 0) // not 1, as it would be before the mark of the transaction's end
	})
}

// A message that says nothing costs itself alone. One that is too large may say anything.
func TestMessagesThatCannotBeRead(t *testing.T) {
	withBrokers(t, func(t *testing.T, b *kafkatest.Broker) {
		name, writer := topic(t, b, 1)
		r := begin(t, b, kafka.Options{Topic: registry.Strings{name}, MaxBytes: 1 << 20})
		for _, bad := range []struct {
			record    *kgo.Record
			dataError string
			reads     []string
		}{
			{&kgo.Record{Value: []byte("no key")}, "key: key: there is nothing", []string{"next"}},
			{&kgo.Record{Key: []byte("zeros"), Value: make([]byte, 20<<20)}, "larger than max_bytes after decompression", []string{"next", "!", "next"}},
		} {
			bad.record.Topic = name
			send(t, writer, bad.record)
			write(t, writer, name, "next")
			r.await(t, bad.dataError, func(r *reader) bool { return r.skipped == 1 && strings.Contains(r.dataError, bad.dataError) })
			r.reads(t, bad.reads...)
		}
		lag(t, writer, name, 0)
	})
}
