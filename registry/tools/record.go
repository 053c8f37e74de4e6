package tools

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// maxPages bounds the pages of one list.
const maxPages = 1000

// A listing is what a server says of its tools.
type listing struct {
	tools      []json.RawMessage
	dataErrors []registry.DataError
	ttl        time.Duration // the shortest that a page asks for
	private    bool
}

// codeInvalidParams is the error of JSON-RPC with which a server refuses a cursor.
const codeInvalidParams = -32602

// list reads all pages of the server's list.
//
// Since versionStateless, an empty cursor leads to a page like any other. Older
// servers end their list with it. So do some newer ones, which then refuse the
// cursor, or take it for none and begin again.
func (t *talk) list(ctx context.Context) (*listing, error) {
	l := &listing{ttl: registry.Unsaid}
	seen := map[string]bool{}
	for params := map[string]any{}; ; {
		p, err := t.page(ctx, params)
		refused, _ := errors.AsType[*rpcError](err)
		if params["cursor"] == "" && (refused != nil && refused.Code == codeInvalidParams || err == nil && l.endsBefore(p)) {
			return l, nil
		}
		if err != nil {
			return nil, err
		}
		l.add(p)
		switch {
		case p.NextCursor == nil, *p.NextCursor == "" && t.hello.ProtocolVersion < versionStateless:
			return l, nil
		case seen[*p.NextCursor]:
			return nil, errors.New("tools/list: its pages repeat, so the list has no end")
		case len(seen)+1 == maxPages:
			return nil, fmt.Errorf("tools/list: more than %d pages", maxPages)
		}
		seen[*p.NextCursor] = true
		params = map[string]any{"cursor": *p.NextCursor}
	}
}

func (t *talk) page(ctx context.Context, params map[string]any) (*page, error) {
	result, err := t.call(ctx, "tools/list", params)
	if err != nil {
		return nil, err
	}
	return parsePage(result)
}

// endsBefore reports whether the page behind an empty cursor is no part of the list:
// it begins with a tool that the list has, or has nothing but that cursor again.
func (l *listing) endsBefore(p *page) bool {
	if len(p.Tools) == 0 {
		return p.NextCursor != nil && *p.NextCursor == ""
	}
	return slices.ContainsFunc(l.tools, func(tool json.RawMessage) bool { return bytes.Equal(tool, p.Tools[0]) })
}

func (l *listing) add(p *page) {
	for _, raw := range p.Tools {
		if err := checkTool(raw); err != nil {
			l.dataErrors = append(l.dataErrors, registry.DataError{Where: fmt.Sprintf("tools[%d]", len(l.tools)+len(l.dataErrors)), Err: err})
			continue
		}
		l.tools = append(l.tools, raw)
	}
	l.private = l.private || p.CacheScope == scopePrivate
	// Servers send 0 if nobody has thought about it, and then it is no wish.
	if p.TTL != nil && *p.TTL > 0 {
		ttl := time.Duration(min(*p.TTL, 1e12)) * time.Millisecond
		if l.ttl == registry.Unsaid || ttl < l.ttl {
			l.ttl = ttl
		}
	}
}

// record asks for the tools, and returns the record of the server.
func (t *talk) record(ctx context.Context, name string) (*registry.Record, error) {
	h, l := t.hello, &listing{ttl: registry.Unsaid}
	if h.tools {
		var err error
		if l, err = t.list(ctx); err != nil {
			return nil, err
		}
	}
	if h.Private = (h.Private || l.private) && !t.shares; h.Private {
		h = hello{Transport: h.Transport, Private: true}
		l.tools, l.dataErrors = nil, nil
	}
	h.Description, h.Instructions = t.withoutEcho(h.Description), t.withoutEcho(h.Instructions)
	doc, err := document(h, l.tools)
	if err != nil {
		return nil, err
	}
	rec := &registry.Record{
		Key: registry.Key{Name: name}, Document: doc, MediaType: typeJSON, Wishes: registry.NoWishes, DataErrors: l.dataErrors,
		Instances: []registry.Instance{{
			ID: h.Transport, Version: h.Version, Weight: registry.DefaultWeight,
			Endpoints: []registry.Endpoint{{Protocol: h.Transport, URL: t.shownURL()}},
		}},
	}
	if rec.Wishes.TTL = l.ttl; l.ttl == registry.Unsaid {
		rec.Wishes.TTL = usualTTL
	}
	return rec, nil
}

// document returns the document of a record: what the server says of itself, and
// its tools with the bytes that it sent.
func document(h hello, tools []json.RawMessage) ([]byte, error) {
	doc, err := json.Marshal(h)
	if err != nil {
		return nil, fmt.Errorf("capabilities: %w", err)
	}
	doc = append([]byte(`{"server":`), doc...)
	if h.Private {
		return append(doc, '}'), nil
	}
	doc = append(doc, `,"tools":[`...)
	for i, raw := range tools {
		if i > 0 {
			doc = append(doc, ',')
		}
		doc = append(doc, raw...)
	}
	return append(doc, "]}"...), nil
}
