package feed

import (
	"encoding/json"
	"time"
)

// A Message is one message of a topic, in the words that all brokers share.
type Message struct {
	Key    []byte                   // of Kafka: the record's key; of NATS: what the subject has in place of the wildcard
	Value  []byte                   // the body; nil: a tombstone, which says that the key is gone
	Header func(name string) string // "" if there is none
	Sent   time.Time                // when the broker or the sender says that it was sent

	// Only a feed that writes needs these.
	Partition int32
	Offset    int64
	Native    any // the message in the form of the broker's client

	keyJSON, bodyJSON document // found out once, since several places may lie in one part
}

// A document is the JSON in a part of a message.
type document struct {
	read bool
	json []byte // nil: the part is not JSON
}

// schemaID is the length of what the serializers of Confluent's schema registry
// write before a value: a zero and a number.
const schemaID = 5

// of returns the JSON in data, or nil. Only the first call reads it.
func (d *document) of(data []byte) []byte {
	if !d.read {
		if len(data) > schemaID && data[0] == 0 {
			data = data[schemaID:]
		}
		if d.read = true; json.Valid(data) {
			d.json = data
		}
	}
	return d.json
}
