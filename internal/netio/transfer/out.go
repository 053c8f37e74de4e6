package transfer

import (
	"context"
	"errors"
	"io"
	"slices"
	"sync"
)

// pieceBytes bounds the frame of a piece. With what gRPC adds, it fits into two records of TLS.
const pieceBytes = 32<<10 - 64

// An outflow is a body that this end is sending.
type outflow struct {
	mux    *Mux
	number uint64
	ctx    context.Context // ends when no more is to be sent
	cancel context.CancelFunc

	changed sync.Cond
	credit  int    // the bytes that may still be sent
	piece   []byte // a frame that waits for its turn
}

// Give sends a body for which the other end has not asked, and closes it. It first calls announce,
// which must send a frame on which the other end calls [Mux.Take] with the same number. If too many
// bodies are being given, it only closes this one.
func (m *Mux) Give(number uint64, body io.ReadCloser, announce func()) {
	m.mu.Lock()
	if m.closed || m.given == mostBodies || m.outflows[givenNumber(number)] != nil {
		m.mu.Unlock()
		body.Close()
		return
	}
	m.given++
	out := m.newOutflowLocked(givenNumber(number))
	m.mu.Unlock()
	announce()
	m.opts.Go(func() { out.end(out.send(body)) })
}

// answerLocked acts on the other end's Open.
func (m *Mux) answerLocked(f frame) error {
	if isGiven(f.number) || m.outflows[f.number] != nil || len(m.outflows)-m.given == mostBodies {
		return errors.New("a body is opened under a wrong number, or too many are open")
	}
	if m.opts.Open == nil {
		m.notifyLocked(frame{op: opEnd, number: f.number})
		return nil
	}
	out := m.newOutflowLocked(f.number)
	m.opts.Go(func() {
		body, err := m.opts.Open(f.request)
		if err != nil {
			out.end(false)
			return
		}
		m.mu.Lock()
		m.notifyLocked(frame{op: opBegun, number: f.number})
		m.mu.Unlock()
		out.end(out.send(body))
	})
	return nil
}

func (m *Mux) newOutflowLocked(number uint64) *outflow {
	out := &outflow{mux: m, number: number, credit: firstWindow}
	out.ctx, out.cancel = context.WithCancel(context.Background())
	out.changed.L, m.outflows[number] = &m.mu, out
	return out
}

// steerLocked acts on a grant or a stop, which may have crossed the end of the body.
func (m *Mux) steerLocked(f frame) {
	switch out := m.outflows[f.number]; {
	case out == nil:
	case f.op == opStop:
		out.stopLocked()
	default:
		out.credit = min(out.credit+f.grant, longestWindow)
		out.changed.Signal()
	}
}

func (out *outflow) stopLocked() {
	out.cancel()
	out.mux.turns = slices.DeleteFunc(out.mux.turns, func(o *outflow) bool { return o == out })
	out.changed.Signal()
}

// send sends a body, closes it, and reports whether all of it is sent.
func (out *outflow) send(body io.ReadCloser) (whole bool) {
	closed := make(chan struct{})
	context.AfterFunc(out.ctx, func() { body.Close(); close(closed) })
	defer func() { out.cancel(); <-closed }()
	for credit := out.awaitCredit(); credit > 0; credit = out.awaitCredit() {
		data := appendFrame(make([]byte, 0, pieceBytes), out.mux.opts.Kind, frame{op: opPiece, number: out.number})
		n, err := body.Read(data[len(data):min(len(data)+credit, pieceBytes)])
		if n > 0 {
			out.sendInTurn(out.packed(data[:len(data)+n]), n)
		}
		if err != nil {
			return err == io.EOF && out.ctx.Err() == nil
		}
	}
	return false
}

func (out *outflow) packed(piece []byte) []byte {
	if pack := out.mux.opts.Pack; pack != nil && !isGiven(out.number) {
		return pack(piece)
	}
	return piece
}

// awaitCredit returns how many bytes may be sent, or 0 if the body is stopped.
func (out *outflow) awaitCredit() int {
	out.mux.mu.Lock()
	defer out.mux.mu.Unlock()
	for out.ctx.Err() == nil {
		if out.credit > 0 {
			return out.credit
		}
		out.changed.Wait()
	}
	return 0
}

// sendInTurn returns when the writer has taken a piece with n bytes of the body, or the body is stopped.
func (out *outflow) sendInTurn(piece []byte, n int) {
	m := out.mux
	m.mu.Lock()
	defer m.mu.Unlock()
	if out.ctx.Err() != nil {
		return
	}
	out.piece, out.credit, m.turns = piece, out.credit-n, append(m.turns, out)
	for m.wakeLocked(); out.piece != nil && out.ctx.Err() == nil; {
		out.changed.Wait()
	}
}

func (out *outflow) end(whole bool) {
	m := out.mux
	m.mu.Lock()
	defer m.mu.Unlock()
	out.cancel()
	if delete(m.outflows, out.number); isGiven(out.number) {
		m.given--
	}
	m.notifyLocked(frame{op: opEnd, number: out.number, whole: whole})
}
