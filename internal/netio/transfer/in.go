package transfer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
)

// A window is how many bytes of a body the holder may be ahead of the reader. It grows only while
// the reader keeps up, and only to an equal part of sharedWindow.
const (
	firstWindow   = 128 << 10
	longestWindow = fastestPace
	sharedWindow  = 16 << 20
)

// An inflow is a body that this end is receiving. It may be closed during a Read.
type inflow struct {
	mux      *Mux
	number   uint64
	answered chan struct{} // closed when the body has begun or ended

	changed sync.Cond
	begun   bool
	unread  [][]byte
	window  int
	credit  int   // the bytes that may still come
	untold  int   // the bytes that were read since the last grant
	starved bool  // the reader has had to wait since the last grant
	end     error // what follows unread; nil: more may come
}

// Open returns a body as soon as the other end has said that it has it. ctx bounds only that wait.
// Read returns io.EOF only if the holder's reader has.
func (m *Mux) Open(ctx context.Context, r Request) (io.ReadCloser, error) {
	select {
	case m.slots <- struct{}{}:
	case <-m.ended:
		return nil, errCut
	case <-ctx.Done():
		return nil, fmt.Errorf("%d other bodies are being read from the node: %w", mostBodies, ctx.Err())
	}
	m.mu.Lock()
	m.lastID += 2
	in := m.expectLocked(m.lastID)
	m.notifyLocked(frame{op: opOpen, number: in.number, request: r})
	m.mu.Unlock()
	select {
	case <-in.answered:
	case <-ctx.Done():
		in.Close()
		return nil, fmt.Errorf("the other node does not say whether it has the body: %w", ctx.Err())
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if !in.begun {
		return nil, in.end
	}
	return in, nil
}

// Take returns the body that the other end has announced, see [Mux.Give], or nil if the number is
// in use. It must be called before the next frame is received.
func (m *Mux) Take(number uint64) io.ReadCloser {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.inflows[givenNumber(number)] != nil {
		return nil
	}
	in := m.expectLocked(givenNumber(number))
	in.beginLocked()
	return in
}

func (m *Mux) expectLocked(number uint64) *inflow {
	in := &inflow{mux: m, number: number, answered: make(chan struct{}), window: firstWindow, credit: firstWindow}
	if in.changed.L, m.inflows[number] = &m.mu, in; m.closed {
		in.finishLocked(errCut)
	}
	return in
}

// takeLocked acts on a frame of the holder.
func (m *Mux) takeLocked(f frame) error {
	in := m.inflows[f.number]
	switch {
	case in == nil:
		return errors.New("a part of a body that is not expected")
	case f.op == opBegun:
		in.beginLocked()
	case f.op == opPiece:
		if !m.opts.Paced {
			m.arrived++
			m.wakeLocked()
		}
		return in.addLocked(f.piece)
	default:
		in.finishLocked(in.reasonLocked(f.whole))
		if delete(m.inflows, f.number); !isGiven(f.number) {
			<-m.slots
		}
	}
	return nil
}

func (in *inflow) beginLocked() {
	if !in.begun && in.end == nil {
		in.begun = true
		close(in.answered)
	}
}

func (in *inflow) addLocked(piece []byte) error {
	if in.credit -= len(piece); in.credit < 0 {
		return errors.New("more of a body than the window allows")
	}
	if in.end == nil && len(piece) > 0 {
		in.unread = append(in.unread, piece)
		in.changed.Broadcast()
	}
	return nil
}

// reasonLocked returns what the holder means by ending the body.
func (in *inflow) reasonLocked(whole bool) error {
	switch {
	case !in.begun:
		return ErrNoBody
	case whole:
		return io.EOF
	}
	return errCut
}

func (in *inflow) finishLocked(end error) {
	if in.end != nil {
		return
	}
	if in.end = end; !in.begun {
		close(in.answered)
	}
	in.changed.Broadcast()
}

func (in *inflow) Read(p []byte) (n int, err error) {
	in.mux.mu.Lock()
	defer in.mux.mu.Unlock()
	for len(in.unread) == 0 {
		if in.end != nil {
			return 0, in.end
		}
		in.starved = true
		in.changed.Wait()
	}
	for n < len(p) && len(in.unread) > 0 {
		copied := copy(p[n:], in.unread[0])
		if n, in.unread[0] = n+copied, in.unread[0][copied:]; len(in.unread[0]) == 0 {
			shift(&in.unread)
		}
	}
	if in.untold += n; in.untold >= in.window/4 && in.end == nil {
		in.grantLocked()
	}
	return n, nil
}

// grantLocked lets the holder replace what was read, and resizes the window.
func (in *inflow) grantLocked() {
	taken := in.window - in.untold // by bytes that are unread, or may still come
	wanted := in.window
	if in.starved {
		wanted, in.starved = 2*in.window, false
	}
	share := max(sharedWindow/len(in.mux.inflows), firstWindow)
	in.window, in.untold = max(min(wanted, share, longestWindow), taken), 0
	in.credit += in.window - taken
	in.mux.notifyLocked(frame{op: opGrant, number: in.number, grant: in.window - taken})
}

func (in *inflow) Close() error {
	in.mux.mu.Lock()
	defer in.mux.mu.Unlock()
	if in.end == nil {
		in.mux.notifyLocked(frame{op: opStop, number: in.number})
		in.finishLocked(errCut)
	}
	in.unread, in.end = nil, errCut
	return nil
}
