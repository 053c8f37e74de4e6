package handler

import (
	"bytes"
	"errors"
	"io"
	"sync"

	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/plugins/internal/calls"
)

// pipeSize is about the bytes that an idle pipe takes, with its goroutine.
const pipeSize = 16 << 10

var (
	errAborted  = errors.New("the handler has not finished its body")
	errUnwanted = errors.New("nobody reads the body any more")
)

// A pipe is a body that the guest writes while a client or an origin reads it.
type pipe struct {
	*io.PipeReader
	body    *web.Body
	to      *io.PipeWriter
	release func() // ends the task that waits for Close

	closed  bool // as far as the call knows
	writing *calls.Task
}

// openPipe returns a handle that has an event when a piece has gone, and when the reader has left.
func (r *request) openPipe() (int64, error) {
	if err := r.quota.Take(pipeSize); err != nil {
		return 0, err
	}
	released := make(chan struct{})
	p, handle := &pipe{release: sync.OnceFunc(func() { close(released) })}, r.flows.newHandle()
	p.PipeReader, p.to = io.Pipe()
	p.body = web.StreamOf(p, -1, false)
	p.body.Flows = true
	r.flows.pipes[handle] = p
	r.Await(r.Go(func() { <-released }, func() { p.closed = true }), handle)
	return handle, nil
}

// writePipe begins to write a piece. With an empty one, it only tells whether the next may come.
func (r *request) writePipe(p *pipe, handle int64, piece []byte) error {
	switch {
	case p.closed:
		return errUnwanted
	case p.writing.Pending() && len(piece) > 0:
		return invalid("the last piece has not gone yet")
	case p.writing.Pending():
		return errWaiting
	case len(piece) == 0:
		return nil
	}
	if err := r.quota.Take(weight(piece)); err != nil {
		return err
	}
	var err error
	own := bytes.Clone(piece)
	p.writing = r.Go(func() { _, err = p.to.Write(own) }, func() {
		r.quota.Return(weight(own))
		if p.closed = p.closed || err != nil; err == nil {
			r.Used.Renew() // a stream may go on for hours
		}
	})
	r.Await(p.writing, handle)
	return errWaiting
}

func (p *pipe) end() error {
	if p.writing.Pending() {
		p.abort()
		return invalid("the last piece has not gone yet")
	}
	p.release()
	return p.to.Close()
}

// abort gives the reader an error, unless the pipe has its end.
func (p *pipe) abort() {
	p.to.CloseWithError(errAborted)
	p.release()
}

// Close is for the reader.
func (p *pipe) Close() error {
	defer p.release()
	return p.PipeReader.Close()
}
