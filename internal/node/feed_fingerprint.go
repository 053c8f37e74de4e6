package node

import (
	"crypto/sha256"
	"fmt"

	"github.com/edgecache/edgecache/registry/feed/kafka"
	"github.com/edgecache/edgecache/registry/feed/nats"
)

// fingerprint is the same on nodes that make the same invalidations of the same
// messages. Each node may have its own way to the broker, so addresses and
// credentials do not count.
func (f *feedConfig) fingerprint() string {
	var messages []string
	switch o := f.options.(type) {
	case *kafka.Options:
		messages = append([]string{o.Group}, o.Topic...)
	case *nats.Options:
		messages = []string{o.Stream, o.Subject, o.Bucket, o.Group}
	}
	m := &f.Mapping
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", []any{f.Type, f.Registry, f.Mode, messages, []string(m.Key), m.Name, m.Action, m.Actions, m.Value, m.Match}))
	return fmt.Sprintf("%x", sum[:16])
}
