package outbound

import (
	"cmp"
	"context"
	"sync"
	"time"
)

// An Abortable is the context of one request. It has the values of another context, and ends only with
// [Abortable.Abort], so that the body of a response can outlive its caller.
//
// An [Inline] only needs its connection closed. Anybody else gets the channel and the list of children
// of package context, which cost more than a short response does, by asking for Done.
type Abortable struct {
	values context.Context

	mu       sync.Mutex // protects the fields below
	aborted  bool
	conn     *inlineConn     // nil: none
	standard context.Context // nil: nobody has asked for Done
	cancel   context.CancelFunc
}

// NewAbortable returns a context with these values.
func NewAbortable(values context.Context) *Abortable { return &Abortable{values: values} }

// Abort ends the context. It may be called again.
func (a *Abortable) Abort() {
	a.mu.Lock()
	a.aborted = true
	conn, cancel := a.conn, a.cancel
	a.mu.Unlock()
	if cancel != nil {
		cancel()
	}
	if conn != nil {
		conn.close()
	}
}

// Deadline implements [context.Context].
func (*Abortable) Deadline() (_ time.Time, ok bool) { return time.Time{}, false }

// Done implements [context.Context].
func (a *Abortable) Done() <-chan struct{} {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.standard == nil {
		a.standard, a.cancel = context.WithCancel(context.WithoutCancel(a.values))
		if a.aborted {
			a.cancel()
		}
	}
	return a.standard.Done()
}

// Err implements [context.Context].
func (a *Abortable) Err() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	switch {
	case a.standard != nil:
		return a.standard.Err()
	case a.aborted:
		return context.Canceled
	}
	return nil
}

// Value implements [context.Context]. Package context finds the list of children as a value.
func (a *Abortable) Value(key any) any {
	a.mu.Lock()
	values := cmp.Or(a.standard, a.values)
	a.mu.Unlock()
	return values.Value(key)
}

// A hook closes a connection when a context ends.
type hook interface {
	// remove must be called once. It reports whether it has come in time.
	remove() bool
}

type standardHook func() bool

func (stop standardHook) remove() bool { return stop() }

// closeWith has a connection closed when ctx ends.
func closeWith(ctx context.Context, c *inlineConn) hook {
	if a, ok := ctx.(*Abortable); ok && a.add(c) {
		return a
	}
	return standardHook(context.AfterFunc(ctx, c.abort))
}

func (a *Abortable) add(c *inlineConn) (added bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if added = a.conn == nil && !a.aborted; added {
		a.conn = c
	}
	return added
}

func (a *Abortable) remove() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.conn = nil
	return !a.aborted
}
