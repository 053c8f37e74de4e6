package adapter

import (
	"errors"
	"strings"
	"time"

	"github.com/tetratelabs/wazero/api"

	"github.com/edgecache/edgecache/plugins/guest"
)

// code returns the code that the guest gets for an error of the host. It also
// keeps the error, in case the guest's call fails because of it.
func (c *call) code(err error) uint64 {
	c.trouble = err
	if e, ok := errors.AsType[*httpError](err); ok {
		return api.EncodeI32(e.code)
	}
	return api.EncodeI32(guest.CodeInternal)
}

// wide extends a code to 64 bits, for functions that return an i64.
func wide(code uint64) uint64 { return uint64(int64(int32(uint32(code)))) }

func (i *instance) sendHTTP(stack []uint64) {
	c := i.call
	switch {
	case uint32(stack[1]) > maxHead || uint32(stack[3]) > maxSent:
		stack[0] = wide(c.code(&httpError{guest.CodeTooLarge, errors.New("http_send: at most 64 KiB of head and 1 MiB of body expected")}))
		return
	case len(c.exchanges) >= maxHandles:
		stack[0] = wide(c.code(&httpError{guest.CodeTooLarge, errors.New("http_send: 4 answers are open; http_close expected")}))
		return
	case c.requests >= c.most:
		stack[0] = wide(c.code(&httpError{guest.CodeRateLimited, errors.New("http_send: that were all requests that a call may make")}))
		return
	case c.ctx.Err() != nil:
		stack[0] = wide(c.code(&httpError{guest.CodeTimeout, errors.New("http_send: the call's time is over")}))
		return
	}
	c.requests++
	head, body := string(i.Bytes(stack[0], stack[1])), append([]byte(nil), i.Bytes(stack[2], stack[3])...)
	r, err := i.out.request(head, body)
	if err != nil {
		stack[0] = wide(c.code(err))
		return
	}
	c.pace()
	sent := time.Now()
	e, err := i.out.send(c.ctx, r, time.Duration(uint32(stack[4]))*time.Millisecond)
	c.noteRequest(sent, e, err)
	if err != nil {
		stack[0] = wide(c.code(err))
		return
	}
	if c.exchanges == nil {
		c.exchanges = map[int64]*exchange{}
	}
	c.handles++
	c.exchanges[c.handles] = e
	stack[0] = uint64(c.handles)
}

// exchange returns the exchange of a handle. If there is none, it returns nil
// and puts a code on the stack.
func (i *instance) exchange(stack []uint64) *exchange {
	e := i.call.exchanges[int64(stack[0])]
	if e == nil {
		stack[0] = api.EncodeI32(guest.CodeClosed)
	}
	return e
}

func (i *instance) statusHTTP(stack []uint64) {
	if e := i.exchange(stack); e != nil {
		stack[0] = uint64(e.answer.StatusCode)
	}
}

func (i *instance) headerHTTP(stack []uint64) {
	e := i.exchange(stack)
	if e == nil {
		return
	}
	if uint32(stack[2]) > maxKey {
		stack[0] = api.EncodeI32(guest.CodeInvalid)
		return
	}
	name := string(i.Bytes(stack[1], stack[2]))
	values := e.answer.Header.Values(name)
	if len(values) == 0 {
		stack[0] = api.EncodeI32(guest.CodeNotFound)
		return
	}
	value := strings.Join(values, "\n")
	if i.out.reads != nil {
		i.out.reads(e.answer, name, value)
	}
	stack[0] = i.give(value, stack[3], stack[4])
}

func (i *instance) readHTTP(stack []uint64) {
	e := i.exchange(stack)
	if e == nil {
		return
	}
	n, err := e.receive(i.Buffer(stack[1], stack[2]))
	i.Charge(n)
	if err != nil {
		stack[0] = i.call.code(err)
		return
	}
	stack[0] = uint64(n)
}

func (i *instance) closeHTTP(stack []uint64) {
	e := i.exchange(stack)
	if e == nil {
		return
	}
	delete(i.call.exchanges, int64(stack[0]))
	e.close()
	stack[0] = guest.CodeOK
}
