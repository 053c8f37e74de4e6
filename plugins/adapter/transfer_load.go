package adapter

import (
	"errors"
	"io"
	"slices"
	"time"

	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/plugins/internal/calls"
	"github.com/edgecache/edgecache/plugins/internal/descriptor"
)

// A loadedBody is a body that the host receives whole, for http_load.
type loadedBody struct {
	bytes   []byte
	counted int // against the call's quota
	read    int // by the guest
	err     error
}

// load begins to receive the body of a transfer.
func (i *instance) load(t *transfer) {
	c, e, b := i.call, t.exchange, &loadedBody{}
	then := func() {
		end := b.err
		if end == nil {
			end = io.EOF
		}
		if i.tape.passed(e, false, b.bytes, end); len(b.bytes) > 0 {
			c.heard = time.Now()
		}
		if t.dropped {
			c.quota.Return(b.counted)
			e.close()
		}
	}
	switch t.loaded = b; {
	case e.shared != nil:
		b.bytes = e.shared
		then()
	case i.out.scripted():
		t.loading = c.Poll(func() bool { return t.dropped || i.out.clock.atOnce(func() bool { return b.fill(e, &c.quota) }) }, then)
	default:
		t.loading = c.Go(func() { b.fill(e, &c.quota) }, then)
	}
}

// fill receives the rest of the body. It returns false if a fixture has no more for now.
func (b *loadedBody) fill(e *exchange, quota *calls.Quota) bool {
	const least = 1 << 10
	for {
		b.bytes = slices.Grow(b.bytes, least)
		n, err := e.receive(b.bytes[len(b.bytes):cap(b.bytes)])
		if errors.Is(err, descriptor.ErrAgain) {
			return false
		}
		if b.err = err; n == 0 {
			return true
		}
		if err := quota.Take(n); err != nil {
			b.err = &httpError{guest.CodeTooLarge, err}
			return true
		}
		b.bytes, b.counted = b.bytes[:len(b.bytes)+n], b.counted+n
	}
}

// next is http_read for a body that was loaded.
func (b *loadedBody) next(to []byte) (int, error) {
	n := copy(to, b.bytes[b.read:])
	if b.read += n; n == 0 {
		return 0, b.err
	}
	return n, nil
}

func (i *instance) loadHTTP(stack []uint64) {
	handle := int64(stack[0])
	t := i.answered(stack)
	if t == nil {
		return
	}
	if t.fd != 0 {
		stack[0] = i.call.code(&httpError{guest.CodeInvalid, errors.New("http_load: the body has a descriptor; sock_read expected")})
		return
	}
	if t.loaded == nil {
		i.load(t)
	}
	switch {
	case t.loading.Pending():
		i.call.Await(t.loading, handle)
		stack[0] = waits
	case t.loaded.err != nil:
		stack[0] = i.call.code(t.loaded.err)
	default:
		stack[0] = uint64(len(t.loaded.bytes))
	}
}
