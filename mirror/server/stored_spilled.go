package server

import (
	"compress/gzip"
	"context"
	"errors"
	"net/http"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/bodies"
	"github.com/edgecache/edgecache/registry"
)

// A slow client keeps a record's document in memory for as long as any caller of [conn.answer] has that
// record. So beyond the budget for bodies, answer returns one of these two errors, and the work goes on
// once the record is off the stack.
type (
	// A spilledError sends the body of an answer whose head has begun.
	spilledError func()
	// A noMemoryError is the length of a document for which there is neither memory nor a file.
	noMemoryError int64
)

func (spilledError) Error() string  { return "the body is still to be sent" }
func (noMemoryError) Error() string { return bodies.ErrNoMemory.Error() }

// readWithinBudget is [conn.read], and finishes what that has left.
func (c *conn) readWithinBudget() error {
	err := c.read()
	if length, ok := errors.AsType[noMemoryError](err); ok {
		err = c.readWithoutMemory(length)
	}
	return sendSpilled(err)
}

// sendSpilled carries out a [spilledError], and returns any other error.
func sendSpilled(err error) error {
	if send, ok := errors.AsType[spilledError](err); ok {
		send()
		return nil
	}
	return err
}

// readWithoutMemory streams the response from the origin. If that does not answer, it waits for other clients to finish.
func (c *conn) readWithoutMemory(length noMemoryError) error {
	if c.pass(mirror.ReasonSize) == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(c.server.base, c.setup.Timeout)
	defer cancel()
	for c.setup.bodies.AwaitMemory(ctx, int64(length)) {
		if err := c.read(); !errors.As(err, &length) {
			return err
		}
	}
	return noMemory()
}

func noMemory() *refusal {
	return refuse(http.StatusServiceUnavailable, "slow clients have all of this node's memory for bodies; retry, or give the node disk space or more cache.memory")
}

// pin returns nil if the record's document may be sent from memory. The caller must then unpin it.
func (c *conn) pin(h *head, a *registry.Answer) error {
	length := int64(len(a.Record.Document))
	var stored bodies.Stored
	if h.file != nil {
		stored = func() (registry.Key, string) { return a.Record.Key, h.file.idOf(a.Record) }
	}
	file, err := c.setup.bodies.Pin(a.Record.Document, h.spillID, stored)
	switch {
	case err != nil:
		return noMemoryError(length)
	case file == nil:
		return nil
	}
	send, err := c.beginSpilled(h, a, file, length)
	if err != nil {
		file.Close()
		return err
	}
	return spilledError(func() {
		defer file.Close()
		send()
	})
}

// beginSpilled begins the head. send refers to neither h nor a.
func (c *conn) beginSpilled(h *head, a *registry.Answer, file *bodies.Reader, length int64) (send func(), err error) {
	if c.request.mustUnpack(h) {
		body, err := gzip.NewReader(file)
		if err != nil {
			return nil, noGzip()
		}
		c.beginStored(h.Status, h.unpacked, h, a)
		return func() { c.stream(body, -1) }, nil
	}
	p := partOf(&c.request, h, length)
	if startAt(file, p) != nil {
		return nil, errBodyLost
	}
	c.beginPart(p, h, a)
	return func() { c.sendPart(file, p) }, nil
}
