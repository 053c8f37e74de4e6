package client

import "net/http"

const WriteMargin = writeMargin

// SendThrough gives the client a transport without sockets, which works under synctest.
func (c *Client) SendThrough(t http.RoundTripper) { c.http.Transport = t }
