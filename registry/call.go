package registry

import (
	"context"
	"sync/atomic"
)

// A Call is the context of one lookup in a source. It does the work of [Pacing], [MeterAge] and [Sparing]
// in one value, because the engine needs all three for each miss.
type Call struct {
	context.Context
	Pacer  Pacer
	Age    AgeMeter
	Spared atomic.Bool // see [Spare]
}

// Value implements [context.Context].
func (c *Call) Value(key any) any {
	switch key.(type) {
	case paceKey:
		return c.Pacer
	case agingKey:
		return &c.Age
	case spareKey:
		return &c.Spared
	}
	return c.Context.Value(key)
}
