package node

import (
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// compilations knows what the node is compiling. The plugin host compiles one module at a time.
type compilations struct {
	tell    func(plugin string) (done func()) // see Options.OnCompile
	running atomic.Pointer[compilation]
}

type compilation struct {
	plugin string
	began  time.Time
}

func (c *compilations) begin(plugin string) (done func()) {
	c.running.Store(&compilation{plugin, time.Now()})
	told := func() {}
	if c.tell != nil {
		told = c.tell(plugin)
	}
	return func() {
		told()
		c.running.Store(nil)
	}
}

// status returns nil if the node compiles nothing.
func (c *compilations) status() *registry.Compilation {
	now := c.running.Load()
	if now == nil {
		return nil
	}
	return &registry.Compilation{Plugin: now.plugin, ForMS: time.Since(now.began).Milliseconds()}
}
