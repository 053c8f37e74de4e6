package link

import (
	"io"
	"sync"
	"time"
)

// PipeOptions describe a connection in memory.
type PipeOptions struct {
	Parent, Leaf         Handler
	ParentPeer, LeafPeer Peer // who the ends are
	Rights               Rights
	Delay                time.Duration // each way
}

// A Line is a connection in memory, for tests. It works with synctest.
type Line struct {
	AtParent, AtLeaf *Conn

	served sync.WaitGroup

	mu      sync.Mutex    // protects the field below
	stalled chan struct{} // closed when frames flow again; nil: they do
}

// Pipe connects two handlers. Their Connected may be called after it has returned.
func Pipe(o PipeOptions) *Line {
	l := &Line{}
	parent, leaf := l.wires(o.Delay)
	l.AtParent = newConn(parent, o.LeafPeer, o.Rights, MaxFrame)
	l.AtLeaf = newConn(leaf, o.ParentPeer, o.Rights, MaxFrameUp)
	ignore := func(*Conn, []byte) {}
	l.served.Go(func() { l.AtParent.serve(o.Parent, ignore) })
	l.served.Go(func() { l.AtLeaf.serve(o.Leaf, ignore) })
	return l
}

// Stall stops all frames as a dead network would, or lets them flow again.
func (l *Line) Stall(on bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case on && l.stalled == nil:
		l.stalled = make(chan struct{})
	case !on && l.stalled != nil:
		close(l.stalled)
		l.stalled = nil
	}
}

// Close breaks the connection, and waits for both calls of Ended.
func (l *Line) Close() {
	l.AtParent.wire.kill()
	l.served.Wait()
}

// pipeMessages is how many messages may be under way in each direction.
const pipeMessages = 64

func (l *Line) wires(delay time.Duration) (parent, leaf *pipeWire) {
	down, up, dead := make(chan underWay, pipeMessages), make(chan underWay, pipeMessages), make(chan struct{})
	die := sync.OnceFunc(func() { close(dead) })
	return &pipeWire{l, delay, down, up, dead, die}, &pipeWire{l, delay, up, down, dead, die}
}

type underWay struct {
	frames [][]byte
	due    time.Time
}

type pipeWire struct {
	line    *Line
	delay   time.Duration
	out, in chan underWay
	dead    chan struct{}
	die     func()
}

func (w *pipeWire) kill() { w.die() }

func (w *pipeWire) send(frames [][]byte) error {
	select {
	case w.out <- underWay{frames, time.Now().Add(w.delay)}:
		return nil
	case <-w.dead:
		return io.ErrClosedPipe
	}
}

func (w *pipeWire) receive() ([][]byte, error) {
	var m underWay
	select {
	case m = <-w.in:
	case <-w.dead:
		return nil, io.ErrClosedPipe
	}
	if w.delay > 0 {
		select {
		case <-time.After(time.Until(m.due)):
		case <-w.dead:
			return nil, io.ErrClosedPipe
		}
	}
	w.line.mu.Lock()
	stalled := w.line.stalled
	w.line.mu.Unlock()
	if stalled != nil {
		select {
		case <-stalled:
		case <-w.dead:
			return nil, io.ErrClosedPipe
		}
	}
	return m.frames, nil
}
