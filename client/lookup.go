package client

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// Lookup returns what the node knows of a name. If the selection leaves no
// instances, the Service has none. If no registry has the name, the error is a
// *Problem that matches ErrNotFound.
func (c *Client) Lookup(ctx context.Context, name string, q Query) (*Service, error) {
	return c.service(ctx, name, call{query: q.values(), header: q.header()}, q)
}

// Wait blocks until the content of a name has another index than the given one,
// or until wait is over, and returns the content. If nothing has changed, the
// result has the same index. No content has index 0, so with 0 the answer comes
// at once. A name that does not exist has an index, too, which is in
// [Problem.Index].
func (c *Client) Wait(ctx context.Context, name string, q Query, index uint64, wait time.Duration) (*Service, error) {
	v := q.values()
	v.Set("index", strconv.FormatUint(index, 10))
	v.Set("wait", wait.String())
	return c.service(ctx, name, call{query: v, header: q.header(), wait: wait}, q)
}

// Document returns the registry's own bytes, unchanged, and their media type.
// The fields of q that select instances have no effect.
func (c *Client) Document(ctx context.Context, name string, q Query) (document []byte, mediaType string, err error) {
	a, err := c.view(ctx, name, "document", q)
	return a.body, a.header.Get("Content-Type"), err
}

// Addresses returns one address per instance: host:port, [v6]:port or
// unix:/path.
func (c *Client) Addresses(ctx context.Context, name string, q Query) ([]string, error) {
	a, err := c.view(ctx, name, "addresses", q)
	if err != nil {
		return nil, err
	}
	return strings.Fields(string(a.body)), nil
}

func (c *Client) view(ctx context.Context, name, view string, q Query) (answer, error) {
	q.ETag = "" // an answer with status 304 has no body
	if err := checkName(name); err != nil {
		return answer{}, err
	}
	v := q.values()
	v.Set("view", view)
	return c.do(ctx, call{purpose: toRead, path: q.path(name), query: v, header: q.header()})
}

func (c *Client) service(ctx context.Context, name string, k call, q Query) (*Service, error) {
	if err := checkName(name); err != nil {
		return nil, err
	}
	if err := registry.CheckName(name); err != nil && q.Kind != registry.KindValue && q.Registry == "" {
		return nil, fmt.Errorf("service %q: %w; for a key in Redis, ask for the kind value", name, err)
	}
	var s *Service
	k.path, k.purpose = q.path(name), toRead
	k.judge = func(a answer, err error) error {
		if err != nil || a.status == http.StatusNotModified {
			return err
		}
		if s, err = decodeService(a.body); err != nil {
			return fmt.Errorf("%s%s: %w (is it an edgecache node?)", c.nodes.urls[a.node], k.path, err)
		}
		return nil
	}
	a, err := c.do(ctx, k)
	if err != nil {
		return nil, err
	}
	if a.status == http.StatusNotModified {
		s = &Service{Name: name, Freshness: freshnessOf(a.header)}
		s.Registry, s.Index, s.Freshness.NotModified = s.Freshness.Registry, s.Freshness.Index, true
		return s, nil
	}
	age, stale := s.Freshness.Age, s.Freshness.Stale
	s.Freshness = freshnessOf(a.header)
	s.Freshness.Age, s.Freshness.Stale = age, stale
	return s, nil
}

// decodeService reads the JSON form of a service, and the freshness in it.
func decodeService(text []byte) (*Service, error) {
	var form struct {
		AgeMS int64 `json:"age_ms"`
		Stale bool  `json:"stale"`
		Service
	}
	if err := json.Unmarshal(text, &form); err != nil {
		return nil, fmt.Errorf("answer is not a service: %w", err)
	}
	if form.Name == "" {
		return nil, fmt.Errorf("answer is not a service: it has no name")
	}
	s := form.Service
	s.Freshness = Freshness{Age: time.Duration(form.AgeMS) * time.Millisecond, Stale: form.Stale, Index: s.Index, Registry: s.Registry}
	return &s, nil
}

// checkName refuses what no registry can have. Only the node knows whether it has one that takes any key.
func checkName(name string) error {
	if err := registry.CheckKeyName(registry.AsName(name)); err != nil {
		return fmt.Errorf("service %q: %w", name, err)
	}
	return nil
}

// A Key names a service. If Registry is empty, a lookup resolves the name
// through all registries, and an invalidation covers it in each of them.
type Key struct {
	Name     string `json:"name"`
	Registry string `json:"registry,omitempty"`
}

// MarshalJSON gives the name of a key whose bytes JSON cannot hold.
func (k Key) MarshalJSON() ([]byte, error) {
	type plain Key
	k.Name = registry.AsName(k.Name)
	return json.Marshal(plain(k))
}

// A BatchResult is the result for one key: a service, or an error, such as the
// *Problem that says why there is none.
type BatchResult struct {
	Service *Service
	Err     error
}

// Batch looks up as many as 1000 keys in one request. The results are in the
// order of keys. The fields Registry, ETag and Header of q do not apply to the
// single lookups.
func (c *Client) Batch(ctx context.Context, keys []Key, q Query) ([]BatchResult, error) {
	body := map[string]any{"services": keys}
	for name, values := range q.values() {
		if name == "tag" {
			body[name] = values
		} else {
			body[name] = values[0]
		}
	}
	var out struct {
		Results []struct {
			Status  int             `json:"status"`
			Service json.RawMessage `json:"service"`
			Problem *Problem        `json:"problem"`
		} `json:"results"`
	}
	k := call{purpose: toRead, method: http.MethodPost, path: "/v1/lookup", header: q.header(), body: body}
	k.header.Del("If-None-Match")
	if _, err := c.call(ctx, k, &out); err != nil {
		return nil, err
	}
	if len(out.Results) != len(keys) {
		return nil, fmt.Errorf("batch: %d results for %d services", len(out.Results), len(keys))
	}
	results := make([]BatchResult, len(keys))
	for i, item := range out.Results {
		switch {
		case item.Problem != nil:
			item.Problem.Status = item.Status
			results[i].Err = item.Problem
		case item.Service == nil:
			results[i].Err = &Problem{Status: item.Status}
		default:
			s, err := decodeService(item.Service)
			results[i] = BatchResult{s, err}
		}
	}
	return results, nil
}
