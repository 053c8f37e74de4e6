package link

import (
	"context"
	"errors"
)

// leave ends a leaf's connection in order. Close alone would drop the frames that wait.
func (c *Conn) leave() {
	c.Send(withJSON([]byte{kindReport}, Report{Stops: true}))
	ctx, cancel := context.WithTimeout(c.ctx, farewell/2)
	defer cancel()
	c.await(ctx, func() bool { return c.frames == 0 })
	c.Close(errors.New("the leaf stops"))
}
