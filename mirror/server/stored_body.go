package server

import (
	"context"
	"errors"
	"io"
	"net/http"

	"github.com/edgecache/edgecache/mirror/bodies"
	"github.com/edgecache/edgecache/registry"
)

// errBodyLost says that a record's body cannot be read, and nothing was sent. The cache has
// heard of it, so another lookup fetches the response.
var errBodyLost = errors.New("the body of the record is gone")

// answerFromBodies answers from a record whose body is a file, or is still arriving.
func (c *conn) answerFromBodies(h *head, a *registry.Answer) error {
	body, err := c.setup.bodies.Open(a.Record.Key, h.Body.ID)
	if err != nil {
		return errBodyLost
	}
	defer body.Close()
	length, there := body.Progress()
	if there != length { // the client waits for the origin, like one whose request passes
		allowed, release, err := c.hold()
		if err != nil {
			return err
		}
		defer release()
		defer context.AfterFunc(allowed, func() { body.Close() })()
	}
	unpacks, p := c.request.mustUnpack(h), allOf(length)
	if !unpacks {
		p = partOf(&c.request, h, length)
	}
	if there != length && !p.isInOrder() {
		p = allOf(length)
	}
	if c.request.method != http.MethodHead && startAt(body, p) != nil {
		return errBodyLost
	}
	if unpacks {
		return c.unpack(h, a, body)
	}
	c.beginPart(p, h, a)
	c.sendPart(body, p)
	return nil
}

func (c *conn) sendPart(body *bodies.Reader, p part) {
	switch {
	case p.size < 0 || c.relinking.relinks(): // then no range was asked for
		c.stream(body, p.size)
	case p.several != nil:
		c.sendSeveral(p, seekIn(body))
	case c.inner != nil:
		c.stream(io.LimitReader(body, p.to-p.from), p.to-p.from)
	default:
		c.sendFrom(body, p.to-p.from)
	}
}

// sendFrom is stream for a known length.
func (c *conn) sendFrom(body *bodies.Reader, length int64) {
	if !c.endHead(length) {
		length = 0
	}
	if all, there := body.Progress(); length == 0 || there != all {
		c.send(nil)
	}
	if _, err := c.sendSpans(body, length); err != nil {
		c.broken = true
	}
}

// sendSpans sends c.out, and the next bytes of a body. Without TLS, the kernel copies from the file to the socket.
func (c *conn) sendSpans(body *bodies.Reader, length int64) (sent int64, err error) {
	kernel := newFileSender(c)
	if kernel == nil {
		return c.copyFrom(body, length)
	}
	defer kernel.close()
	for sent < length && err == nil && !c.broken {
		var span bodies.Span
		switch span, err = body.Next(length - sent); {
		case err != nil:
			span.Length = 0
		case span.File == nil:
			c.send(span.Data)
		default:
			span.Length, err = kernel.send(span)
		}
		sent += span.Length
	}
	return sent, err
}

func (c *conn) copyFrom(body *bodies.Reader, length int64) (sent int64, err error) {
	piece := pieces.Get().(*[pieceSize]byte)
	defer pieces.Put(piece)
	for sent < length && err == nil && !c.broken {
		var n int
		n, err = body.Read(piece[:min(pieceSize, length-sent)])
		c.send(piece[:n])
		sent += int64(n)
	}
	if sent == length { // the end of a body that passes may come with its last bytes
		return sent, nil
	}
	return sent, err
}

// seekIn returns a seeker for a body, which may still be arriving.
func seekIn(body *bodies.Reader) seeker {
	if length, there := body.Progress(); there != length { // it may yet lose its file
		return forwardIn(body)
	}
	return func(s span) (io.Reader, error) { return body, body.Start(s.from, s.to) }
}

// startAt moves to the beginning of a part, and checks the file there. After an error the body is missing.
func startAt(body *bodies.Reader, p part) error {
	for _, s := range p.several {
		if err := body.Start(s.from, s.to); err != nil {
			return err
		}
	}
	return body.Start(p.from, p.to)
}
