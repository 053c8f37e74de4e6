package kafka_test

import (
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/feed/kafka"
	"github.com/edgecache/edgecache/registry/feed/kafka/kafkatest"
)

var tooLarge = regexp.MustCompile(`, partition 0, offset [12]: larger than max_bytes, 1MiB$`)

// distinct counts the messages. A feed that a slow broker makes begin again may
// read one twice.
func distinct(names []string) int {
	messages := slices.DeleteFunc(slices.Sorted(slices.Values(names)), func(name string) bool { return name == "!" })
	return len(slices.Compact(messages))
}

func TestLargeMessages(t *testing.T) {
	withBrokers(t, func(t *testing.T, b *kafkatest.Broker) {
		name, _ := topic(t, b, 2)
		writer, err := kgo.NewClient(kgo.SeedBrokers(b.Address), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchMaxBytes(90_000_000),
			kgo.MaxBufferedBytes(200_000_000), kgo.ProducerBatchCompression(kgo.NoCompression()))
		if err != nil {
			t.Fatal(err)
		}
		defer writer.Close()
		most := begin(t, b, kafka.Options{Topic: registry.Strings{name}, Name: name + "-most"})
		few := begin(t, b, kafka.Options{Topic: registry.Strings{name}, MaxBytes: 1 << 20})
		noise := make([]byte, 64_000_000)
		if testkit.Race && strings.HasSuffix(t.Name(), "in_memory") {
			// With the detector, this broker would be busy for longer than a feed waits.
			// The message is still larger than what a feed asks for at a time.
			noise = noise[:9_000_000]
		}
		random := rand.NewChaCha8([32]byte{})
		_, _ = random.Read(noise) // never fails
		write(t, writer, name, "before")
		send(t, writer, &kgo.Record{Topic: name, Key: []byte("large"), Value: noise})
		send(t, writer, &kgo.Record{Topic: name, Key: []byte("2 MB"), Value: noise[:2_000_000]})
		write(t, writer, name, "after")
		writeTo(t, writer, name, 1, "elsewhere")
		most.await(t, "all", func(r *reader) bool {
			return distinct(r.names) == 5 && !slices.Contains(r.names, "!") && r.skipped == 0
		})
		few.await(t, "the small ones, and a loss", func(r *reader) bool {
			return slices.Contains(r.names, "!") && distinct(r.names) == 3 && r.skipped == 0
		})
		// Both may come in one batch, which tells of the first, or in two.
		if !tooLarge.MatchString(few.dataError) {
			t.Errorf("got %q", few.dataError)
		}
		lag(t, writer, name, 0)
	})
}
