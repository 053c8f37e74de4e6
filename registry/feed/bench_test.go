package feed_test

import (
	"testing"

	"github.com/edgecache/edgecache/registry/feed"
)

func BenchmarkBatch(b *testing.B) {
	mapper, err := debezium().Compile()
	if err != nil {
		b.Fatal(err)
	}
	messages := make([]feed.Message, 1000)
	for i := range messages {
		messages[i] = feed.Message{Key: []byte(`{"id":42}`), Value: []byte(`{"before":{"id":42,"name":"Jo","email":"jo@example.com","city":"Ulm"},"after":{"id":42,"name":"Joan","email":"jo@example.com","city":"Ulm"},` +
			`"source":{"version":"3.3.1.Final","connector":"postgresql","name":"shop","ts_ms":1766500000000,"snapshot":"false","db":"shop","schema":"public","table":"users"},"op":"u","ts_ms":1766500000000}`)}
	}
	b.ReportAllocs()
	for b.Loop() {
		if batch := mapper.Batch(messages); len(batch.Changes) != len(messages) {
			b.Fatal(batch.DataError)
		}
	}
}
