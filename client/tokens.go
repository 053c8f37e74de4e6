package client

import "context"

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
}

// Tokens returns the node's tokens, by their hashes. It needs the admin port, and a
// token with the scope admin.
func (c *Client) Tokens(ctx context.Context) (Tokens, error) {
	var out Tokens
	_, err := c.call(ctx, call{path: "/v1/tokens"}, &out)
	return out, err
}
