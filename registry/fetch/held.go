package fetch

import (
	"bytes"
	"context"
	"errors"
	"net/http"
)

// errTooOld marks the error of a node of edgecache that holds an answer, but
// cannot get one as young as the request demands.
type errTooOld struct{ error }

func (e errTooOld) Unwrap() error { return e.error }

func isTooOld(resp *Response, body []byte) bool {
	return resp.Status == http.StatusGatewayTimeout && bytes.Contains(body, []byte(`"urn:edgecache:too-old"`))
}

// getOrHeld asks again without Cache-Control if that is why the request failed.
// The node works then, and only its registry is down. Its answer comes with its
// age, by which the engine judges whether it may be served.
func (c *Client) getOrHeld(ctx context.Context, r *Request) (*Response, error) {
	resp, err := c.get(ctx, r)
	if _, tooOld := errors.AsType[errTooOld](err); !tooOld || r.Header.Get("Cache-Control") == "" {
		return resp, err
	}
	r.Header = r.Header.Clone()
	r.Header.Del("Cache-Control")
	return c.get(ctx, r)
}
