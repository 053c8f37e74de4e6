package link

import (
	"io"
	"sync"
	"sync/atomic"
	"time"
)

// PipeOptions describe a connection in memory.
type PipeOptions struct {
	Parent, Leaf         Handler
	ParentPeer, LeafPeer Peer // who the ends are
	Rights               Rights
	Delay                time.Duration // each way
	Rate                 int           // bytes a second each way, behind a buffer that takes everything; 0: no limit
}

// A Line is a connection in memory, for tests. It works with synctest.
type Line struct {
	AtParent, AtLeaf *Conn

	served sync.WaitGroup
	bytes  atomic.Int64

	mu      sync.Mutex    // protects the field below
	stalled chan struct{} // closed when frames flow again; nil: they do
}

// Pipe connects two handlers. Their Connected may be called after it has returned.
func Pipe(o PipeOptions) *Line {
	l := &Line{}
	parent, leaf := l.wires(o.Delay, o.Rate)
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

// Bytes returns the size of all frames that were sent, in both directions.
func (l *Line) Bytes() int { return int(l.bytes.Load()) }

// Close breaks the connection, and waits for both calls of Ended.
func (l *Line) Close() {
	l.AtParent.wire.kill()
	l.served.Wait()
}

// pipeMessages is how many messages may be under way in each direction.
const pipeMessages, bufferedMessages = 64, 8192

func (l *Line) wires(delay time.Duration, rate int) (parent, leaf *pipeWire) {
	messages := pipeMessages
	if rate > 0 {
		messages = bufferedMessages
	}
	down, up, dead := make(chan underWay, messages), make(chan underWay, messages), make(chan struct{})
	die := sync.OnceFunc(func() { close(dead) })
	return &pipeWire{line: l, delay: delay, rate: rate, out: down, in: up, dead: dead, die: die},
		&pipeWire{line: l, delay: delay, rate: rate, out: up, in: down, dead: dead, die: die}
}

type underWay struct {
	frames [][]byte
	due    time.Time
}

type pipeWire struct {
	line      *Line
	delay     time.Duration
	out, in   chan underWay
	dead      chan struct{}
	die       func()
	rate      int
	busyUntil time.Time // only the writer uses it
}

func (w *pipeWire) kill() { w.die() }

func (w *pipeWire) send(frames [][]byte) error {
	size := 0
	for _, f := range frames {
		size += len(f)
	}
	w.line.bytes.Add(int64(size))
	if now := time.Now(); w.busyUntil.Before(now) {
		w.busyUntil = now
	}
	if w.rate > 0 {
		w.busyUntil = w.busyUntil.Add(time.Duration(size) * time.Second / time.Duration(w.rate))
	}
	select {
	case w.out <- underWay{frames, w.busyUntil.Add(w.delay)}:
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
	if left := time.Until(m.due); left > 0 { // under synctest, timers of no length can crash the race detector
		select {
		case <-time.After(left):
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
