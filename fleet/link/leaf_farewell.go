package link

import (
	"context"
	"errors"
)

var errStops = errors.New("the leaf stops")

// leave ends a leaf's connection in order. Close alone would drop the frames that wait.
func (c *Conn) leave() {
	ctx, cancel := context.WithTimeout(c.ctx, farewell/2)
	defer cancel()
	c.deliver(ctx, Urgent, withJSON([]byte{kindReport}, Report{Stops: true}))
	c.Close(errStops)
}
