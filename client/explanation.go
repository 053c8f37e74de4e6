package client

import (
	"context"

	"github.com/edgecache/edgecache/registry"
)

// Explain looks up a name, and returns why the answer is fresh or stale. A name
// that does not exist, or whose registry fails, has an explanation too. Of q, only
// Registry, Kind, MaxAge and OnlyCached count.
func (c *Client) Explain(ctx context.Context, name string, q Query) (registry.Explanation, error) {
	var x registry.Explanation
	if err := checkName(name); err != nil {
		return x, err
	}
	asked := Query{Kind: q.Kind, MaxAge: q.MaxAge, OnlyCached: q.OnlyCached}
	v := asked.values()
	if q.Registry != "" {
		v.Set("registry", q.Registry)
	}
	_, err := c.call(ctx, call{path: "/v1/explanations/" + escape(name), query: v, header: asked.header()}, &x)
	return x, err
}
