package fetch

import (
	"context"
	"io"

	"github.com/edgecache/edgecache/internal/netio/outbound"
)

// Stream asks the address that worked last, and returns the body of the answer
// as it comes, decompressed and without a limit. The caller must close it. With
// an error there is no body, and the errors and the Response beside them are
// those of Get. After a failure that another address might not have, the next
// call asks the next one.
func (c *Client) Stream(ctx context.Context, r Request) (*Response, io.ReadCloser, error) {
	outbound.Pace(ctx)
	at := c.Servers().First()
	resp, res, err := c.send(ctx, &r, c.addresses[at])
	attest(ctx, resp)
	if res != nil {
		return resp, res.Body, nil
	}
	if ctx.Err() == nil && movesOn(err) {
		c.Servers().Leave(at)
	}
	return resp, nil, err
}
