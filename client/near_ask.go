package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// quietFor is how long values are not renewed after no node could be
// reached, and how long a stale answer is kept before it is asked for again.
const quietFor = time.Second

// An askedFor is a node's answer for one name.
type askedFor struct {
	Status   int             `json:"status"`
	Problem  *Problem        `json:"problem"`
	Service  json.RawMessage `json:"service"`
	Document json.RawMessage `json:"document"`
	Other    []byte          `json:"document_base64"`
	Kept     []string        `json:"kept"` // nil: filters have dropped no instance
	TTLMS    int64           `json:"ttl_ms"`
	GraceMS  *int64          `json:"grace_ms"`

	AgeMS    *int64   `json:"age_ms"` // earlier releases tell none for an absence
	Stale    bool     `json:"stale"`
	Frozen   bool     `json:"frozen"`
	Registry string   `json:"registry"`
	Index    uint64   `json:"index"`
	Tags     []string `json:"tags"`
}

// request asks for names. It begins with the node that reports changes, and goes
// on to the next if a node cannot answer. It returns which node has answered. With
// through, the node asks the registry, whatever it holds.
func (n *near) request(ctx context.Context, names []string, node int, through bool) ([]askedFor, int, error) {
	return n.requestKind(ctx, names, node, through, n.o.Kind)
}

func (n *near) requestKind(ctx context.Context, names []string, node int, through bool, kind registry.Kind) ([]askedFor, int, error) {
	keys := make([]Key, len(names))
	for i := range keys {
		keys[i] = Key{Name: registry.NameOfKey(names[i]), Registry: n.o.Registry}
	}
	body := map[string]any{"services": keys}
	if !n.kind.services {
		body["view"] = "document"
	}
	if kind != "" {
		body["kind"] = kind
	}
	if n.o.MaxAge != defaultNearAge {
		body["max_age"] = n.o.MaxAge.String()
	}
	if through {
		body["max_age"] = "0s"
	}
	var out struct {
		Results []askedFor `json:"results"`
	}
	a, err := n.client.call(ctx, call{purpose: toRead, node: &node, method: http.MethodPost, path: "/v1/lookup", body: body}, &out)
	if err == nil && len(out.Results) != len(names) {
		err = fmt.Errorf("%s: %d answers for %d names", n.client.nodes.urls[a.node], len(out.Results), len(names))
	}
	if err == nil {
		n.quiet.Store(0)
		return out.Results, a.node, nil
	}
	if ctx.Err() == nil {
		n.quiet.Store(int64(n.now() + quietFor))
	}
	return nil, 0, err
}

// hold returns what is to be kept of an answer. It returns an error if that says
// nothing about the name, for example because the registry is down.
func (n *near) hold(a *askedFor, f *fetch, asked time.Duration) (*held, error) {
	h := &held{raw: a.Document, index: a.Index, registry: a.Registry, tags: a.Tags, fetched: f.sent, epoch: f.epoch, frozen: a.Frozen}
	h.again.Store(int64(asked + quietFor))
	if a.Problem != nil {
		a.Problem.Status = a.Status
		switch a.Problem.Kind() {
		case "not-found", "no-document":
		case "no-such-registry": // this has status 404 as well, but says nothing about the name
			return nil, fmt.Errorf("%s cannot be looked up: %s", f.name, a.Problem)
		default:
			return nil, a.Problem
		}
		h.err = a.Problem
	} else {
		if a.Other != nil {
			h.raw = a.Other
		}
		if n.kind.services {
			s, err := decodeService(a.Service)
			if err != nil {
				return nil, err
			}
			h.raw, h.index, h.registry, h.tags = a.Service, s.Index, s.Registry, s.Tags
			a.AgeMS, a.Stale = new(s.Freshness.Age.Milliseconds()), s.Freshness.Stale
		}
		n.decode(h, f.name)
		if value, ok := h.value.(interface{ KeepInstances(ids []string) }); ok && a.Kept != nil {
			value.KeepInstances(a.Kept)
		}
	}
	ttl := time.Duration(a.TTLMS) * time.Millisecond
	if h.confirmed = asked; a.AgeMS != nil {
		h.confirmed -= time.Duration(*a.AgeMS) * time.Millisecond
	}
	if a.GraceMS != nil {
		h.limited, h.ends = true, asked+ttl+time.Duration(*a.GraceMS)*time.Millisecond
	}
	if h.stale = a.Stale; ttl > 0 && !h.stale {
		h.until = min(asked+ttl, h.confirmed+n.o.MaxAge)
		h.ahead = h.until - (h.until-asked)/5
		h.again.Store(0)
	}
	return h, nil
}

// decode makes the value from h.raw. If every caller gets a value of its own,
// this only finds out whether that is possible.
func (n *near) decode(h *held, name string) {
	h.size = len(h.raw)
	value, err := n.kind.decode(h.raw)
	switch {
	case err != nil:
		h.err = fmt.Errorf("%s in registry %s: the document is not what the type expects: %w", name, h.registry, err)
		h.raw, h.size = nil, 0
	case n.o.Shared || n.kind.plain:
		h.value, h.raw = value, nil
	}
}

// isDenied reports whether a filter of the node refuses the name to this client.
// Then what it got earlier is refused, too.
func isDenied(err error) bool {
	p, ok := errors.AsType[*Problem](err)
	return ok && p.Kind() == "denied"
}
