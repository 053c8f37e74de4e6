package nacos

import "context"

// A right is what lets something of a client stay open.
type right struct {
	token   string
	allowed context.Context
	release func()
}

// hold makes the connection end when the rights of the call's token change. The
// client then asks again for all that it had, and gets what it may have now. A later
// call with another token takes the place of the earlier one with the same purpose.
// The context ends with the rights, a moment before the connection.
func (cl *client) hold(purpose string, c *call) (context.Context, error) {
	cl.holding.Lock()
	defer cl.holding.Unlock()
	if cl.ctx.Err() != nil {
		return nil, errEnded
	}
	old := cl.rights[purpose]
	if old != nil && old.token == c.ours {
		return old.allowed, nil
	}
	allowed, release, err := c.Hold()
	if err != nil {
		return nil, err
	}
	stop := context.AfterFunc(allowed, cl.end)
	cl.rights[purpose] = &right{c.ours, allowed, func() { stop(); release() }}
	if old != nil {
		old.release()
	}
	return allowed, nil
}

// releaseAll must be called once the connection has ended.
func (cl *client) releaseAll() {
	cl.holding.Lock()
	defer cl.holding.Unlock()
	for _, r := range cl.rights {
		r.release()
	}
	clear(cl.rights)
}
