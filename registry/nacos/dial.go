package nacos

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/edgecache/edgecache/registry/nacos/rpc"
)

// dialTimeout is how long one server may take to accept a connection.
const dialTimeout = 5 * time.Second

// slowDialTimeout is that after an attempt has timed out. A connection takes up to four round trips.
const slowDialTimeout = 4 * beatTimeout

// connection returns the open connection, or opens one to the first server that
// accepts it. Callers that wait for the same attempt share its error.
func (c *client) connection(ctx context.Context) (*conn, error) {
	if cn := c.rpc.Load(); cn != nil {
		cn.followName()
		if !cn.isLost() {
			return cn, nil
		}
	}
	began := time.Now()
	if err := c.dialing.take(ctx); err != nil {
		return nil, c.upstream(ctx, fmt.Errorf("waiting for a connection: %w", err))
	}
	defer c.dialing.give()
	old := c.rpc.Load()
	switch {
	case c.ctx.Err() != nil:
		return nil, c.upstream(ctx, errClosed)
	case old != nil && !old.isLost():
		return old, nil
	case old != nil:
		c.leave(old)
	}
	if err := c.failed.since(began); err != nil {
		return nil, err
	}
	cn, err := c.dial(ctx)
	if err != nil {
		err = c.upstream(ctx, err)
		if ctx.Err() == nil {
			c.failed = failure{err, time.Now()}
		}
		return nil, err
	}
	c.rpc.Store(cn)
	c.options.Connected()
	return cn, nil
}

// leave closes a lost connection, and chooses the server to try next: the one
// that the old server has named, if it is one of the configured ones, or else
// the one after it.
func (c *client) leave(old *conn) {
	c.rpc.Store(nil)
	if old.hasRetired() { // the server has not failed, and the connection closes after its last call
		c.draining.Go(func() {
			defer context.AfterFunc(c.ctx, old.cancel)()
			old.running.Wait()
		})
		return
	}
	old.close(errClosed)
	for i, s := range c.servers {
		if s == old.server {
			c.http.Servers().Leave(i)
		}
	}
	for i, s := range c.servers {
		if s.http == old.moveTo {
			c.http.Servers().Use(i)
		}
	}
}

func (c *client) dial(ctx context.Context) (*conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(c.ctx, cancel)()
	limit := dialTimeout
	if c.slow {
		limit = slowDialTimeout
	}
	var cn *conn
	var err, failed error
	c.http.Servers().Try(ctx, func(share context.Context, at int) bool {
		attempt, cancel := context.WithTimeout(share, limit)
		defer cancel()
		if cn, err = c.openConn(attempt, c.servers[at]); err != nil && failed != nil {
			err = fmt.Errorf("%w; before: %w", err, failed)
		}
		failed = err
		return err == nil
	})
	if c.slow = errors.Is(failed, context.DeadlineExceeded); failed == nil {
		c.options.Logger.Info("connected to Nacos", "registry", c.options.Name, "address", cn.server.rpc)
	}
	return cn, failed
}

// probe returns nil as soon as any server answers over a new connection.
func (c *client) probe(ctx context.Context) (err error) {
	var asking sync.WaitGroup
	defer asking.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results := make(chan error, len(c.servers))
	for _, s := range c.servers {
		asking.Go(func() {
			channel, err := c.newChannel(s)
			if err == nil {
				defer channel.Close()
				err = channel.Invoke(ctx, rpc.MethodRequest, &rpc.Payload{Kind: "ServerCheckRequest", Body: []byte("{}")}, &rpc.Payload{})
			}
			results <- err
		})
	}
	for range c.servers {
		if err = <-results; err == nil {
			break
		}
	}
	return err
}
