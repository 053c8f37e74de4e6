package client

import (
	"cmp"
	"context"
	"net/http"
	"net/url"

	"github.com/edgecache/edgecache/registry"
)

// A Token is an entry of a port's list `tokens`.
type Token struct {
	Name       string   `json:"name"`
	SHA256     string   `json:"sha256"`
	Scopes     []string `json:"scopes"`
	Registries []string `json:"registries,omitempty"`
	Read       []string `json:"read,omitempty"`
}

// Tokens are the tokens that a node accepts.
type Tokens struct {
	HTTP   []Token  `json:"http"`
	Admin  []Token  `json:"admin"`
	Leaves []string `json:"leaves"` // the names of those that leaves may use; none: all
	// Successors are the hashes that stand for some of these tokens too, while they are being rotated.
	Successors []string `json:"successors,omitempty"`
}

// Tokens returns the node's tokens, by their hashes. It needs the admin port, and a
// token with the scope admin.
func (c *Client) Tokens(ctx context.Context) (Tokens, error) {
	var out Tokens
	_, err := c.call(ctx, call{path: "/v1/tokens"}, &out)
	return out, err
}

// ChangeToken takes a step for a token on all members, or with the zero step only reports on it.
// If a member did not confirm, the report is not Done, and that member follows when it is back.
// A *Problem of kind "bad-request" says why nothing was done. ChangeToken needs the admin port.
func (c *Client) ChangeToken(ctx context.Context, name string, step registry.TokenStep) (registry.TokenReport, error) {
	request := call{path: "/v1/tokens/" + url.PathEscape(name) + "/" + cmp.Or(step.Action, "status"), wait: rotateWait}
	if step.Action != "" {
		request.method, request.body = http.MethodPost, step
	}
	var out registry.TokenReport
	_, err := c.call(ctx, request, &out)
	return out, err
}
