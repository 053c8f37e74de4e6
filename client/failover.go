package client

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

// nodePatience is how long a node may take before the next one is asked too.
const nodePatience = 2 * time.Second

// A nodeList has the nodes of a client.
type nodeList struct {
	urls  []string     // scheme and host of each, without a slash at the end
	inUse atomic.Int64 // the position in urls that calls begin with
}

// A purpose says when a call may go on to another node.
type purpose int

const (
	toCommand purpose = iota // only if no connection was made, because it may be about this node, or change something
	toRead                   // unless the error is an answer about the name, and also while the node is slow
	toWrite                  // only if nothing has changed, and the fault may be the node's own
)

// goesOn reports whether another node should be asked after an error.
func (p purpose) goesOn(a answer, err error) bool {
	problem, answered := errors.AsType[*Problem](err)
	switch {
	case p == toCommand:
		return !a.connected
	case p == toWrite && errors.Is(err, ErrWriteUnknown):
		return false
	case !answered:
		return true
	case p == toRead:
		return problem.Kind() != "not-found" && problem.Kind() != "no-document" && problem.Kind() != "denied"
	}
	// A node of an earlier release takes no writes.
	return problem.Kind() == "write-failed" || problem.Status == http.StatusMethodNotAllowed || problem.Status == http.StatusNotFound
}

// do sends a call to one node after the other, as far as its purpose allows, and returns
// the answer that settles it. A status from 300 on is returned as a *Problem, except 304
// and those in ok. If no node settles it, the error has those of all.
//
// A slow read goes on beside the next one, because that node may be the only one that works.
func (c *Client) do(ctx context.Context, k call, ok ...int) (answer, error) {
	if len(c.nodes.urls) == 1 {
		return k.judged(c.ask(ctx, 0, k, ok))
	}
	type result struct {
		answer
		err error
	}
	var asking sync.WaitGroup
	defer asking.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results, first := make(chan result, len(c.nodes.urls)), c.first(k)
	var errs []error
	for asked := 0; ; {
		var slow <-chan time.Time
		if asked < len(c.nodes.urls) && (asked == 0 || ctx.Err() == nil) {
			node := (first + asked) % len(c.nodes.urls)
			asking.Go(func() {
				a, err := c.ask(ctx, node, k, ok)
				results <- result{a, err}
			})
			if asked++; k.purpose == toRead {
				slow = time.After(k.wait + patience(ctx, k.wait))
			}
		}
		select {
		case <-slow:
		case r := <-results:
			a, err := k.judged(r.answer, r.err)
			settled := err == nil || !k.purpose.goesOn(a, err)
			c.prefer(a, settled, err)
			if settled {
				return a, err
			}
			if errs = append(errs, err); len(errs) == asked && (asked == len(c.nodes.urls) || ctx.Err() != nil) {
				return a, errors.Join(errs...)
			}
		}
	}
}

// patience leaves the next node half of the caller's time, if that is short.
func patience(ctx context.Context, wait time.Duration) time.Duration {
	if deadline, ok := ctx.Deadline(); ok {
		return min(nodePatience, max(time.Until(deadline)-wait, 0)/2)
	}
	return nodePatience
}

// first returns the node that a call begins with.
func (c *Client) first(k call) int {
	if k.node != nil {
		return *k.node
	}
	return int(c.nodes.inUse.Load())
}

// prefer lets later calls begin with a node that has settled a call, and after one that has not answered.
func (c *Client) prefer(a answer, settled bool, err error) {
	switch {
	case errors.Is(err, context.Canceled):
	case a.status == 0:
		c.nodes.inUse.CompareAndSwap(int64(a.node), int64((a.node+1)%len(c.nodes.urls)))
	case settled:
		c.nodes.inUse.Store(int64(a.node))
	}
}
