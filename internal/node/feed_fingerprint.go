package node

import (
	"crypto/sha256"
	"fmt"

	"github.com/edgecache/edgecache/registry/feed"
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
		if o.Write { // a node that only invalidates must not read in place of one that writes
			messages = append(messages, fmt.Sprint(o.Writing), f.Time)
		}
	case *nats.Options:
		messages = []string{o.Stream, o.Subject, o.Bucket, o.Group}
	}
	m := &f.Mapping
	if m.Selects != "" && m.Selects != feed.SelectsName { // released nodes know only names
		messages = append(messages, "selects "+m.Selects)
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", []any{f.Type, f.Registry, f.Mode, messages, []string(m.Key), m.Name, m.Action, m.Actions, m.Value, m.Match}))
	return fmt.Sprintf("%x", sum[:16])
}
