package grpcresolver

import (
	"context"
	"sync"

	"google.golang.org/grpc/resolver"
)

// A conn tells one connection of gRPC what a watch knows.
type conn struct {
	cc      resolver.ClientConn
	watch   *watch
	release func()
	stop    context.CancelFunc
	wg      sync.WaitGroup
}

func newConn(cc resolver.ClientConn, w *watch, release func()) *conn {
	ctx, stop := context.WithCancel(context.Background())
	c := &conn{cc: cc, watch: w, release: release, stop: stop}
	c.wg.Go(func() { c.run(ctx) })
	return c
}

// run tells each change. The calls into gRPC are made here because they may wait
// for a connection's locks, which must not hold up the others.
func (c *conn) run(ctx context.Context) {
	for told := false; ; { // told: there is a balancer, with addresses
		now, changed := c.watch.state()
		// Without an empty list, balancers go on to use the old addresses. But if they
		// begin with one, most give callers a reason of their own, which says nothing.
		if len(now.endpoints) > 0 || now.known && told {
			// An error would only ask for another try.
			_ = c.cc.UpdateState(resolver.State{Addresses: mainAddresses(now.endpoints), Endpoints: now.endpoints})
			told = true
		}
		if now.reason != nil {
			c.cc.ReportError(now.reason)
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// mainAddresses returns the endpoints for balancers that know only addresses.
func mainAddresses(endpoints []resolver.Endpoint) []resolver.Address {
	out := make([]resolver.Address, 0, len(endpoints))
	for _, e := range endpoints {
		a := e.Addresses[0]
		//lint:ignore SA1019 Attributes would not do, since a change of metadata would then cost the connection.
		a.BalancerAttributes = e.Attributes
		out = append(out, a)
	}
	return out
}

// ResolveNow implements [resolver.Resolver]. gRPC calls it when a connection to
// an instance is lost.
func (c *conn) ResolveNow(resolver.ResolveNowOptions) {
	select {
	case c.watch.doubts <- struct{}{}:
	default: // the question is being asked
	}
}

// Close implements [resolver.Resolver].
func (c *conn) Close() {
	c.stop()
	c.wg.Wait()
	c.release()
}
