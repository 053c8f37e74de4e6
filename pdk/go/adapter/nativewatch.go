//go:build !wasip1

package edgecache

import (
	"io"
	"strconv"
	"time"
)

// A Committed is one commit of a watch in a test. Code is set if the watch has
// returned instead.
type Committed struct {
	Emits    []Emit
	Complete bool
	Code     Code
	Error    string

	ExpiresIn map[string]time.Duration // by name, of the upserts whose values end
}

// A Watching is a watch in a test. The watch runs only during its methods, and waits
// in its commit in between. So the test may change the registry or call [Lookup] then.
type Watching struct {
	resume  chan Code // what the waiting commit returns
	commits chan Committed
	ended   Committed
	call    call
	bodies  map[io.Closer]struct{}
}

// StartWatch prepares a watch, with the interval that it gets. Call [Start] first.
func StartWatch(watch func(*Watch) error, interval time.Duration) *Watching {
	w := &Watching{resume: make(chan Code), commits: make(chan Committed)}
	w.call = call{inputs: map[int32]string{inputInterval: strconv.Itoa(int(milliseconds(interval)))}, outputs: map[int32]string{}, watching: w}
	go func() {
		code := <-w.resume
		if code == 0 {
			code = Code(ServeWatch(watch))
			end()
		}
		w.commits <- Committed{Code: code, Error: native.said}
	}()
	return w
}

// Next runs the watch until it commits or returns.
func (w *Watching) Next() Committed { return w.run(0) }

// NextChange is Next, but skips heartbeats. If nothing else comes for 10 s, it returns
// ErrTimeout.
func (w *Watching) NextChange() Committed {
	for began := time.Now(); time.Since(began) < callDeadline; {
		if c := w.Next(); c.Code != 0 || c.Complete || len(c.Emits) > 0 {
			return c
		}
	}
	return Committed{Code: ErrTimeout, Error: "the watch commits only heartbeats"}
}

// Stop makes the watch's commit fail, and waits until the watch has returned.
func (w *Watching) Stop() { w.run(ErrClosed) }

func (w *Watching) run(code Code) Committed {
	if w.ended.Code != 0 {
		return w.ended
	}
	native.call = w.call
	takeBodies(w.bodies)
	w.resume <- code
	c := <-w.commits
	w.call, w.bodies = native.call, takeBodies(nil)
	native.call = call{}
	if c.Code != 0 {
		w.ended = c
	}
	return c
}

func hostCommit(flags int32) int32 {
	w := native.watching
	c := Committed{Emits: native.emits, Complete: flags&commitComplete != 0, ExpiresIn: native.expiries}
	native.emits, native.expiries = nil, nil
	w.commits <- c
	return int32(<-w.resume)
}
