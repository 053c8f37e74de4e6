package server

import (
	"context"
	"io"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/netio/outbound"
)

// tunnel answers with the origin's status 101, and then copies bytes in both directions until
// one side or ctx ends, or a guard no longer admits the client.
func (c *conn) tunnel(ctx context.Context, resp *outbound.Reply, cacheStatus string) {
	origin := resp.Body().(io.ReadWriteCloser)
	c.closing = true
	c.endless.Store(true)
	c.audit(resp.StatusCode)
	c.beginRelayed(resp, cacheStatus)
	c.out = append(c.out, "Connection: Upgrade\r\nUpgrade: websocket\r\n\r\n"...)
	if c.send(nil); c.broken || c.raw.SetDeadline(time.Time{}) != nil {
		return
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	end := sync.OnceFunc(func() {
		cancel()
		origin.Close()
		_ = c.raw.SetDeadline(time.Now()) // it fails only on a closed connection
	})
	defer context.AfterFunc(ctx, end)()
	var others sync.WaitGroup
	for _, admitted := range c.chain.admissions {
		if admitted.asked != nil {
			others.Go(func() {
				defer end()
				admitted.awaitEnd(ctx)
			})
		}
	}
	others.Go(func() {
		defer end()
		_, _ = io.Copy(origin, c.in) // the other side sees the connection end
	})
	n, _ := io.Copy(c.wire, origin)
	c.countSent(int(n))
	end()
	others.Wait()
}
