package handler

import (
	"bytes"
	"io"
	"strconv"
	"strings"

	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/plugins/internal/calls"
)

// A body flows if the guest reads or makes it piece by piece. The host holds one piece of each such body, and
// the guest waits until that has gone, so a slow client slows the origin down. The guest gives its orders
// to http_start, in place of a request.

const (
	pieceSize  = 32 << 10  // the most that the guest gets at a time
	mostWrite  = 256 << 10 // the most that it may write at a time
	firstOwned = 1 << 16   // the first handle of a pipe or a coder, far from those of fetches
)

// flows are the bodies that flow in one run of the guest, by their handles.
type flows struct {
	sources map[int64]*source
	pipes   map[int64]*pipe
	coders  map[int64]*coder
	owned   int64 // how many pipes and coders there have been

	spent bool // the guest has taken a piece from a stream, so another run could not read the same
}

// isOrder reports whether the head in the first two arguments is an order.
func (r *request) isOrder(stack []uint64) bool {
	return bytes.HasPrefix(r.instance.Buffer(stack[0], stack[1]), []byte(":"))
}

// obey carries out an order, such as ":next: 2".
func (r *request) obey(stack []uint64) (int64, error) {
	const longest = 64
	if uint32(stack[1]) > longest || uint32(stack[3]) > mostWrite {
		return 0, invalid("an order of one line expected, with at most %d KiB", mostWrite>>10)
	}
	if r.flows.sources == nil {
		r.flows = flows{sources: map[int64]*source{}, pipes: map[int64]*pipe{}, coders: map[int64]*coder{}}
	}
	verb, argument, _ := strings.Cut(string(r.instance.Bytes(stack[0], stack[1])[1:]), ":")
	argument = strings.TrimSpace(argument)
	handle, _ := strconv.ParseInt(argument, 10, 64) // 0 is no handle
	switch verb {
	case "pipe":
		return r.openPipe()
	case "pack", "unpack":
		return r.openCoder(argument, verb == "pack")
	case "next":
		return r.next(handle)
	case "write":
		return guest.CodeOK, r.write(handle, r.instance.Bytes(stack[2], stack[3]))
	case "flush":
		return guest.CodeOK, r.flush(handle)
	case "end":
		return guest.CodeOK, r.end(handle)
	}
	return 0, invalid("%q: the order pipe, pack, unpack, next, write, flush or end expected", verb)
}

func (f *flows) newHandle() int64 {
	f.owned++
	return firstOwned + f.owned - 1
}

func (r *request) write(handle int64, piece []byte) error {
	if p := r.flows.pipes[handle]; p != nil {
		return r.writePipe(p, handle, piece)
	}
	if c := r.flows.coders[handle]; c != nil {
		r.instance.Charge(len(piece) * codingFuel)
		return c.write(piece)
	}
	return errNoHandle
}

// flush makes a coder give all that its input so far makes.
func (r *request) flush(handle int64) error {
	c := r.flows.coders[handle]
	if c == nil {
		return errNoHandle
	}
	r.instance.Charge(flushFuel)
	return c.flush()
}

// end says that a pipe or a coder has all its bytes, or that the guest wants no more of another body.
func (r *request) end(handle int64) error {
	r.Ignore(handle)
	if p := r.flows.pipes[handle]; p != nil {
		return p.end()
	}
	if c := r.flows.coders[handle]; c != nil {
		return c.end()
	}
	m, _, err := r.message(handle)
	if err == nil && m.body != nil && !m.passed {
		m.body.Close()
	}
	return err
}

// closeOwned closes a pipe or a coder.
func (r *request) closeOwned(handle int64) (code int64) {
	switch p, c := r.flows.pipes[handle], r.flows.coders[handle]; {
	case p != nil:
		p.abort()
		r.quota.Return(pipeSize)
	case c != nil:
		c.stop()
		r.quota.Return(c.size)
	default:
		return guest.CodeClosed
	}
	r.Ignore(handle)
	delete(r.flows.pipes, handle)
	delete(r.flows.coders, handle)
	delete(r.flows.sources, handle)
	return guest.CodeOK
}

// closeFlows ends all bodies that flow. Whoever reads a pipe without an end gets an error.
func (r *request) closeFlows() {
	for handle, s := range r.flows.sources {
		if s.close(); handle >= firstOwned {
			r.closeOwned(handle)
		}
	}
	for handle := range r.flows.pipes {
		r.closeOwned(handle)
	}
	r.flows = flows{}
}

// A source is a body or a coder that the guest reads piece by piece.
type source struct {
	from  io.Reader
	waits bool // so it is read in a task
	close func()

	reading *calls.Task // owns the fields below while it is pending
	buffer  []byte
	piece   []byte // what the guest has not read of buffer
	err     error
}

func (s *source) read() {
	n, err := io.ReadAtLeast(s.from, s.buffer, 1)
	s.piece, s.err = s.buffer[:n], err
}

// next returns the length of the next piece, which http_read then gives. 0 is the end, or that a coder lacks input.
func (r *request) next(handle int64) (int64, error) {
	s, err := r.source(handle)
	if err != nil {
		return 0, err
	}
	switch c := r.flows.coders[handle]; {
	case s.reading.Pending() || len(s.piece) > 0:
	case c != nil:
		s.read()
		r.instance.Charge(len(s.piece) * codingFuel)
	case s.err != nil:
	case !s.waits:
		s.read()
	default:
		s.reading = r.Go(s.read, func() { r.noteRead(s) })
	}
	switch {
	case s.reading.Pending():
		r.Await(s.reading, handle)
		return 0, errWaiting
	case s.err != nil && s.err != io.EOF:
		return 0, s.err
	}
	return int64(len(s.piece)), nil
}

// noteRead gives the guest its work anew, since a stream may go on for hours.
func (r *request) noteRead(s *source) {
	r.Used.Renew()
	r.outage = r.outage || s.err != nil && s.err != io.EOF
}

// source returns the source of a handle, and begins to read a body that way.
func (r *request) source(handle int64) (*source, error) {
	if s := r.flows.sources[handle]; s != nil {
		return s, nil
	}
	m, _, err := r.message(handle)
	switch {
	case err != nil:
		return nil, err
	case m.body == nil:
		return nil, invalid("the client's request has no body")
	case m.loading.Pending():
		r.Await(m.loading, handle)
		return nil, errWaiting
	}
	from, waits, err := m.body.Open()
	if err != nil {
		return nil, err
	}
	s := &source{from: from, waits: waits, close: m.body.Close, buffer: make([]byte, pieceSize)}
	r.flows.sources[handle], r.flows.spent = s, r.flows.spent || waits
	return s, nil
}

// readPiece is http_read for a source.
func (r *request) readPiece(s *source, at, capacity uint64) (int64, error) {
	if s.reading.Pending() {
		return 0, errWaiting
	}
	n := r.give(s.piece, at, capacity)
	s.piece = s.piece[n:]
	return int64(n), nil
}
