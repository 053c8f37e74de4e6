package edgecache

import (
	"errors"
	"io"
	"sync"
)

// Body returns the body of an answer as a stream. While [Response.Read] waits, all
// goroutines stand still; a read of the stream blocks only its own, and ends when
// another goroutine closes the stream. From now on the stream stands for the answer,
// so read the status and the headers first. The end of the call closes the stream.
// Body needs ABI 1.3.
func Body(r *Response) (io.ReadCloser, error) {
	from, code := hostBody(r.handle)
	if code != 0 {
		return nil, Failed(code, "%s: its body: %v", r.line, code)
	}
	b := &body{from, r.line}
	r.handle = 0
	bodies.mu.Lock()
	defer bodies.mu.Unlock()
	if bodies.open == nil {
		bodies.open = map[io.Closer]struct{}{}
	}
	bodies.open[b] = struct{}{}
	return b, nil
}

var bodies struct {
	mu   sync.Mutex // protects open
	open map[io.Closer]struct{}
}

// takeBodies returns the open streams, and leaves others in their place.
func takeBodies(others map[io.Closer]struct{}) map[io.Closer]struct{} {
	bodies.mu.Lock()
	defer bodies.mu.Unlock()
	open := bodies.open
	bodies.open = others
	return open
}

// closeBodies closes the streams before the host does. A later Close, or a finalizer,
// would otherwise close whatever has got the same descriptor meanwhile.
func closeBodies() {
	for b := range takeBodies(nil) {
		b.Close()
	}
}

type body struct {
	from io.ReadCloser
	line string
}

func (b *body) Read(buffer []byte) (int, error) {
	n, err := b.from.Read(buffer)
	if err == nil || err == io.EOF {
		return n, err
	}
	code := ErrUnavailable
	errors.As(err, &code)
	return n, Failed(code, "%s: its body: %v", b.line, err)
}

func (b *body) Close() error {
	bodies.mu.Lock()
	delete(bodies.open, b)
	bodies.mu.Unlock()
	return b.from.Close()
}
