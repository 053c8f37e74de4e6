package tools

import (
	"cmp"
	"context"
	"encoding/json"
	"time"

	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/internal/model/nacosmeta"
	"github.com/edgecache/edgecache/internal/model/watch"
	"github.com/edgecache/edgecache/registry"
)

// describedTTL is how long the tools that a registry describes are fresh. Reading them
// again costs no request, and shows whether that registry has failed meanwhile.
const describedTTL = 30 * time.Second

// describedIn returns the document of the tools that a server's entry describes, or nil
// if the server has to be asked. Descriptions come first, because operators edit them
// and turn tools off there.
func (s *Source) describedIn(entry *registry.Record) []byte {
	kept := entry.Derived(&s.described)
	if kept == nil {
		kept = entry.Derive(&s.described, describedDocument(entry))
	}
	return kept.([]byte)
}

func describedDocument(entry *registry.Record) []byte {
	meta := nacosmeta.Read(entry.Document)
	if meta == nil || meta.ToolSpec == nil || len(meta.ToolSpec.Tools) == 0 {
		return nil
	}
	var tools []json.RawMessage
	for _, tool := range meta.ToolSpec.Offered() {
		raw, _ := json.Marshal(tool) // its members were just read
		tools = append(tools, raw)
	}
	protocol := cmp.Or(meta.FrontProtocol, meta.Protocol)
	h := hello{Name: entry.Key.Name, Version: entry.Latest(), Transport: cmp.Or(nacosmeta.Transport(protocol), protocol)}
	if remotes := remotesOf(entry); len(remotes) > 0 {
		h.Transport = remotes[0].Transport
	}
	doc, _ := document(h, tools) // only capabilities can fail, and h has none
	return doc
}

// describedRecord returns the record of a server whose tools are described. It has no
// instance if the server has no address.
func (to *target) describedRecord() *registry.Record {
	rec := &registry.Record{Key: registry.Key{Name: to.Name}, Document: to.described, MediaType: typeJSON, Wishes: registry.NoWishes}
	rec.Wishes.TTL = describedTTL
	if len(to.remotes) > 0 {
		at := to.remotes[0]
		rec.Instances = []registry.Instance{{
			ID: at.Transport, Weight: registry.DefaultWeight,
			Endpoints: []registry.Endpoint{{Protocol: at.Transport, URL: textfile.WithoutCredentials(at.URL)}},
		}}
	}
	return rec
}

// followDescribed emits the tools whenever the server's entry changes. It returns nil
// if the entry describes none.
func (s *Source) followDescribed(ctx context.Context, name string, emit func(registry.Event)) error {
	if to, err := s.find(ctx, name); err != nil || to.described == nil {
		return err
	}
	changes := s.options.Engine().Subscribe(registry.Subscribe{Registry: s.options.From, Names: []string{name}})
	defer changes.Close()
	for {
		changes.Take(nil)
		var to *target
		err := watch.Poll(ctx, func() (err error) {
			if to, err = s.find(ctx, name); err == nil && to.described != nil {
				to.report(ctx, to.describedRecord(), emit)
			}
			return err
		})
		if err != nil || to.described == nil {
			return err
		}
		select {
		case <-changes.Wake():
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
