package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// These errors say what became of a write. After any other, nothing has changed.
var (
	// ErrCondition means that the condition did not hold. Nothing has changed.
	ErrCondition = errors.New("the condition does not hold")
	// ErrWriteUnknown means that the registry or the node did not answer. The write
	// may have been made, or may still be.
	ErrWriteUnknown = errors.New("the write may or may not be made")
	// ErrWriteUnconfirmed means that the registry has the write, but some nodes may
	// still serve the old value as fresh.
	ErrWriteUnconfirmed = errors.New("the write is not confirmed by all nodes")
)

// A Value is the document of a name in a registry of the kind value.
type Value struct {
	Data      []byte
	MediaType string
	Freshness Freshness // its ETag is for WriteOptions.IfMatch
}

// Value returns the value of a name. Of q, only Registry, MaxAge, OnlyCached and
// Header count.
func (c *Client) Value(ctx context.Context, name string, q Query) (Value, error) {
	if err := checkName(name); err != nil {
		return Value{}, err
	}
	v := Query{MaxAge: q.MaxAge}.values()
	set(v, "registry", q.Registry)
	q.ETag = "" // an answer with status 304 has no body
	a, err := c.do(ctx, call{purpose: toRead, path: valuePath(name), query: v, header: q.header()})
	if err != nil {
		return Value{}, err
	}
	return Value{a.body, a.header.Get("Content-Type"), freshnessOf(a.header)}, nil
}

func valuePath(name string) string { return "/v1/values/" + escape(name) }

// WriteOptions are those of one write. The registry checks a condition against
// its own content, in one step with the write.
type WriteOptions struct {
	Registry string        // "": the first one that a lookup of the value would ask
	TTL      time.Duration // of Set: after so long the registry deletes the value; 0: never
	IfMatch  string        // write only if the value has this ETag or, with "*", if there is one
	IfAbsent bool          // of Set: write only if there is no value
}

// Written is the result of a write.
type Written struct {
	Registry string `json:"registry"`
	ETag     string `json:"etag,omitempty"` // of the new value
	registry.Confirmation
}

// Set writes a value to a registry that has `write: true`. It returns once no
// synced node serves the old value, and never sends a write twice. See
// [ErrWriteUnknown] and its neighbours for what an error means.
func (c *Client) Set(ctx context.Context, name string, value []byte, o WriteOptions) (Written, error) {
	return c.write(ctx, name, setCall(value), o)
}

// setCall copies the value, because the request may still be sent after its context has ended.
func setCall(value []byte) call {
	return call{method: http.MethodPut, raw: append([]byte{}, value...)}
}

// Delete is like [Client.Set], and deletes the value. It is no error if there is none.
func (c *Client) Delete(ctx context.Context, name string, o WriteOptions) (Written, error) {
	return c.write(ctx, name, call{method: http.MethodDelete}, o)
}

// mostUnasked is the largest value that is sent without asking the node first. A node
// hangs up on a body above its limit, and a client that is still sending may miss the
// refusal.
const mostUnasked = 64 << 10

func (c *Client) write(ctx context.Context, name string, k call, o WriteOptions) (out Written, err error) {
	if err := checkName(name); err != nil {
		return out, err
	}
	k.path, k.query, k.header = valuePath(name), url.Values{}, http.Header{}
	set(k.query, "registry", o.Registry)
	if o.TTL != 0 {
		k.query.Set("ttl", o.TTL.String())
	}
	if o.IfMatch != "" {
		k.header.Set("If-Match", o.IfMatch)
	}
	if o.IfAbsent {
		k.header.Set("If-None-Match", "*")
	}
	if len(k.raw) > mostUnasked {
		k.header.Set("Expect", "100-continue")
	}
	k.purpose, k.judge = toWrite, func(a answer, err error) error {
		if err == nil && (json.Unmarshal(a.body, &out.Confirmation) != nil || out.ID == "") {
			err = c.unconfirmed(k, a)
		}
		if err != nil && a.connected && !tellsOutcome(err) {
			err = fmt.Errorf("%w: %w", ErrWriteUnknown, err)
		}
		return err
	}
	a, err := c.do(ctx, k)
	out.Registry, out.ETag = a.header.Get("Edgecache-Registry"), a.header.Get("ETag")
	return out, err
}

// tellsOutcome reports whether an error says what became of a write. The 502 or 504
// of a proxy does not.
func tellsOutcome(err error) bool {
	p, ok := errors.AsType[*Problem](err)
	return ok && (p.Status < http.StatusInternalServerError || p.Kind() == "write-failed" ||
		p.Is(ErrWriteUnknown) || p.Is(ErrWriteUnconfirmed))
}
