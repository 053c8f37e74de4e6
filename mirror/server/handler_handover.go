package server

import (
	"context"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/internal/netio/headers"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// handsOverWhole reports whether the request is a fetch that can have a record's body as it is.
func (c *conn) handsOverWhole(h *head) bool {
	if c.inner == nil {
		return false
	}
	if !c.wantsAll() {
		c.inner.input.identity = key{}
		return false
	}
	return c.relinking.mark == "" && (h.Body.ID == "" || !c.request.mustUnpack(h))
}

// handOverStored is [conn.answerWith] for a fetch that wants all of a record. It leaves the body
// where it is, so that a result which passes it on can be sent like a hit.
func (c *conn) handOverStored(h *head, a *registry.Answer) error {
	in, whole, body := &c.inner.input, h, web.BodyOf(a.Record.Document, h.Gzip)
	if h.Body.ID != "" {
		file, err := c.setup.bodies.Open(a.Record.Key, h.Body.ID)
		if err != nil {
			return errBodyLost
		}
		context.AfterFunc(c.inner.ctx, func() { file.Close() })
		length, there := file.Progress()
		if file.Start(0, length) != nil {
			return errBodyLost
		}
		if body = web.StreamOf(file, length, h.Gzip); there != length { // it may be readable only once
			whole = nil
		}
	}
	in.head, in.record, in.answer.TTL, in.revalidating = whole, a.Record, a.TTL, isRevalidating(a)
	c.beginStored(h.Status, h.lines, h, a)
	c.handOver(body)
	return nil
}

// handOverStream is [conn.stream] for a fetch. It returns when the body is no longer needed.
func (c *conn) handOverStream(body io.Reader, length int64) {
	if !c.hasBody() {
		if c.request.method == http.MethodHead && length > 0 {
			c.number("Content-Length", length)
		}
		c.handOver(web.BodyOf(nil, false))
		return
	}
	c.handOver(web.StreamOf(bodyHandle{body, c.inner.cancel}, length, c.saysGzip()))
	<-c.inner.ctx.Done()
}

// A bodyHandle is a body that its owner closes.
type bodyHandle struct {
	io.Reader
	giveBack func()
}

func (l bodyHandle) Close() error {
	l.giveBack()
	return nil
}

// handOver completes the input with the head that has begun.
func (c *conn) handOver(body *web.Body) {
	admitted := len(c.chain.admissions) > 0
	if admitted {
		c.chain.describeAdmissions(&c.responseHead)
	}
	in, h := &c.inner.input, headerOf(string(c.out))
	if in.outcome = c.counted.Outcome; in.outcome >= traffic.Pass || admitted || c.inner.mode() != web.ModeDefault { // it may have begun with a record
		in.identity = key{}
	}
	c.noteDoubt(in)
	in.age, _ = headers.DeltaSeconds(h.Get("Age"))
	if lines := h["Cache-Status"]; len(lines) > 0 { // the earlier ones are the origin's
		if in.status, h["Cache-Status"] = lines[len(lines)-1], lines[:len(lines)-1]; len(lines) == 1 {
			delete(h, "Cache-Status")
		}
	}
	delete(h, "Age")
	if body.Gzip {
		delete(h, "Content-Encoding")
	} else if body.Length >= 0 && c.hasBody() {
		h["Content-Length"] = []string{strconv.FormatInt(body.Length, 10)}
	}
	hasCredential := c.setup.First(mirror.RoleCredential, c.request.fields) != ""
	in.private = c.guarded || admitted || hasCredential && c.chain.handler == nil // a handler's Cache-Control says whether it has used it
	in.Response = web.Response{Status: c.status, Header: h, Body: body, Staleness: in, Warning: c.chain.whyDirectiveUnmet()}
	if c.inner.handed != nil {
		close(c.inner.handed)
	}
}

// headerOf reads the head of an answer, which this package has written.
func headerOf(head string) http.Header {
	_, head, _ = strings.Cut(head, "\r\n")
	count := strings.Count(head, "\n")
	h, values := make(http.Header, count), make([]string, 0, count)
	for line := range strings.Lines(head) {
		name, value, _ := strings.Cut(strings.TrimSuffix(line, "\r\n"), ": ")
		name = http.CanonicalHeaderKey(name)
		if values = append(values, value); h[name] == nil {
			h[name] = slices.Clip(values[len(values)-1:])
		} else {
			h[name] = append(h[name], value)
		}
	}
	return h
}
