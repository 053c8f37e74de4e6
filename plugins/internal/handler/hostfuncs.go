package handler

import (
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/tetratelabs/wazero/api"
	"golang.org/x/net/http/httpguts"

	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/plugins/internal/calls"
)

// These are the slots of input_get.
const (
	inputRequest  = 0
	inputHasBody  = 5
	inputBindings = 6
)

// hostCalls has the functions that handlers may import. Their types are in package guest.
var hostCalls = calls.Imports(map[string]guest.HostCall{
	"input_get":    inRequest((*request).getInput),
	"http_send":    inRequest(func(r *request, stack []uint64) (int64, error) { return r.sendHTTP(stack, true) }),
	"http_start":   inRequest((*request).startHTTP),
	"http_status":  inRequest((*request).statusHTTP),
	"http_header":  inRequest((*request).headerHTTP),
	"http_load":    inRequest((*request).loadHTTP),
	"http_read":    inRequest((*request).readHTTP),
	"http_close":   inRequest((*request).closeHTTP),
	"http_respond": inRequest((*request).respondHTTP),
	"deadline_ms":  inRequest((*request).deadline),
})

// inRequest makes a HostCall of a function that works only during a request. The guest gets the code of its error.
func inRequest(f func(*request, []uint64) (int64, error)) guest.HostCall {
	return func(i *guest.Instance, stack []uint64) {
		r, ok := calls.Owner(i).(*request)
		result := int64(guest.CodeUnsupported)
		var err error
		if ok && r.Ended {
			result = guest.CodeClosed
		} else if ok {
			result, err = f(r, stack)
		}
		if err != nil {
			if result = int64(codeOf(err)); result != guest.CodeWaiting {
				r.Trouble = err
			}
		}
		stack[0] = api.EncodeI64(result)
	}
}

func (r *request) getInput(stack []uint64) (int64, error) {
	switch slot := uint32(stack[0]); {
	case slot == inputRequest:
		return r.instance.Give(r.call.Method()+" "+r.call.URL(), stack[1], stack[2]), nil
	case slot == inputHasBody && r.client.body != nil:
		return 0, nil
	case slot == inputBindings && len(r.handler.bindings) > 0:
		return r.instance.Give(strings.Join(r.handler.bindings, "\n"), stack[1], stack[2]), nil
	}
	return guest.CodeNotFound, nil
}

func (r *request) deadline([]uint64) (int64, error) {
	left := time.Hour
	if at, ok := r.ctx.Deadline(); ok {
		left = min(left, time.Until(at))
	}
	if r.ctx.Err() != nil {
		return 0, nil
	}
	return max(0, left.Milliseconds()), nil
}

func (r *request) startHTTP(stack []uint64) (int64, error) {
	if r.isOrder(stack) {
		return r.obey(stack)
	}
	return r.sendHTTP(stack, false)
}

func (r *request) sendHTTP(stack []uint64, blocks bool) (int64, error) {
	h, err := r.readHead(stack)
	if err != nil {
		return 0, err
	}
	f, err := r.fetchOf(&h)
	if err != nil {
		return 0, err
	}
	return r.fetch(f, time.Duration(uint32(stack[4]))*time.Millisecond, blocks)
}

func (r *request) respondHTTP(stack []uint64) (int64, error) {
	if r.answered {
		return 0, invalid("the client has its response already")
	}
	r.result, r.Pause = nil, false
	h, err := r.readHead(stack)
	if err == nil {
		r.result, err = r.resultOf(&h, uint32(stack[4]))
	}
	if err == nil { // another run makes it anew, so only the last one stays
		r.quota.Return(r.responded)
		r.responded, r.Pause = weight(h.made), uint32(stack[4])&flagGoesOn != 0
	}
	return guest.CodeOK, err
}

// handle returns the fetch of a handle, or nil.
func (r *request) handle(handle int64) *fetch {
	if handle <= clientHandle || handle > clientHandle+int64(len(r.handles)) {
		return nil
	}
	return r.handles[handle-clientHandle-1]
}

// message returns the client's request, or a response that has begun and its fetch.
func (r *request) message(handle int64) (*message, *fetch, error) {
	switch f := r.handle(handle); {
	case handle == clientHandle:
		return &r.client, nil, nil
	case f == nil:
		return nil, nil, errNoHandle
	case f.started.Pending():
		return nil, nil, errWaiting
	default:
		return &f.message, f, f.failed
	}
}

func (r *request) statusHTTP(stack []uint64) (int64, error) {
	_, f, err := r.message(int64(stack[0]))
	switch {
	case err != nil:
		return 0, err
	case f == nil:
		return 0, invalid("the client's request has no status")
	}
	return int64(f.response.Status), nil
}

func (r *request) headerHTTP(stack []uint64) (int64, error) {
	const longestName = 256
	_, f, err := r.message(int64(stack[0]))
	if err != nil {
		return 0, err
	}
	if uint32(stack[2]) > longestName {
		return 0, invalid("a name of at most %d bytes expected", longestName)
	}
	var lines []string
	switch name := http.CanonicalHeaderKey(string(r.instance.Bytes(stack[1], stack[2]))); {
	case name == "" && f == nil:
		lines = []string{calls.Lines(r.neededHeaders())}
	case f != nil && name == ":location":
		lines = f.location()
	case f != nil:
		lines = f.responseHeader(name)
	case httpguts.ValidHeaderFieldName(name): // the name goes into Vary
		lines = r.header(name)
	}
	if len(lines) == 0 {
		return guest.CodeNotFound, nil
	}
	return r.instance.Give(strings.Join(lines, "\n"), stack[3], stack[4]), nil
}

// loaded returns the message of a handle with its body in memory. Unless it blocks, the error may be errWaiting.
func (r *request) loaded(handle int64, blocks bool) (*message, error) {
	m, f, err := r.message(handle)
	if err != nil {
		return nil, err
	}
	if r.load(m); f != nil {
		f.limit()
	}
	switch {
	case !m.loading.Pending():
	case !blocks:
		r.Await(m.loading, handle)
		return nil, errWaiting
	case !r.Join(r.ctx, m.loading):
		return nil, r.ctx.Err()
	}
	if m.err != nil && f != nil {
		return nil, f.late(m.err)
	}
	return m, m.err
}

func (r *request) loadHTTP(stack []uint64) (int64, error) {
	m, err := r.loaded(int64(stack[0]), false)
	if err != nil {
		return 0, err
	}
	return int64(len(m.bytes)), nil
}

func (r *request) readHTTP(stack []uint64) (int64, error) {
	if s := r.flows.sources[int64(stack[0])]; s != nil {
		return r.readPiece(s, stack[1], stack[2])
	}
	m, err := r.loaded(int64(stack[0]), true)
	if err != nil {
		return 0, err
	}
	n := r.give(m.bytes[m.at:], stack[1], stack[2])
	m.at += n
	return int64(n), nil
}

func (r *request) closeHTTP(stack []uint64) (int64, error) {
	handle := int64(stack[0])
	if handle >= firstOwned {
		return r.closeOwned(handle), nil
	}
	m, f, err := r.message(handle)
	if f == nil && errors.Is(err, errNoHandle) {
		return guest.CodeClosed, nil
	}
	if r.Ignore(handle); handle == clientHandle {
		return guest.CodeOK, nil
	}
	r.handle(handle).abort()
	if r.handles[handle-clientHandle-1] = nil; err == nil && !m.passed {
		m.body.Close()
	}
	return guest.CodeOK, nil
}
