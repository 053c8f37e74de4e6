package handler

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"time"
)

// A Verdict says how an admitted request goes on (docs/extend/guards.md).
type Verdict struct {
	// Until promises that any request with the same reads is admitted before this time, so the node need not
	// ask again. Leave it zero if the verdict depends on chance or on an earlier request. If it is past, the client gets 403.
	Until time.Time
	// Header replaces these headers of the request. A name without values removes its header.
	Header http.Header
}

// Admit lets the present request go on, with its body, to the next handler or the cache. Changes to the header that the
// handler was given go on too, but not those to a clone. Admit has no effect if the handler also writes a status or a body. It needs ABI 1.6.
func Admit(v Verdict) {
	if present != nil {
		present.verdict = &v
	}
}

// Guard is [Handle] for a handler that needs only the request's headers. It does not see the URL unless it
// calls [Request], so the node keeps its verdict for all URLs. If check neither calls [Admit] nor writes, the client gets 403.
func Guard(start func() error, check func(w http.ResponseWriter, header http.Header)) {
	register(start, func(c *call, w *writer) {
		if check(w, c.lendHeader()); c.verdict == nil {
			w.WriteHeader(http.StatusForbidden)
		}
	})
}

// Request returns the present request. A verdict then holds only for its URL.
func Request() (*http.Request, error) {
	if present == nil {
		return nil, errors.New("there is no request under way")
	}
	r, ok := present.request()
	if !ok {
		return nil, errors.New("invalid URL")
	}
	return r, nil
}

// A lentHeader is a copy of the client's headers that the handler may change.
type lentHeader struct{ now, before http.Header } // they share the values that nobody has set

func (c *call) lendHeader() http.Header {
	h := c.shown.Clone()
	c.lent = append(c.lent, lentHeader{h, maps.Clone(h)})
	return h
}

// edits also has a header that was set to what the client has sent, since only then is it sure to be in the cache key.
func (l lentHeader) edits(shown http.Header) http.Header {
	edited := edits(shown, canonical(l.now))
	for name, before := range l.before {
		if now := l.now[name]; len(now) > 0 && &now[0] != &before[0] {
			edited[name] = now
		}
	}
	return edited
}

func (c *call) admit() error {
	h := head{first: "admit", header: http.Header{}, drops: true}
	for _, l := range c.lent {
		maps.Copy(h.header, l.edits(c.shown))
	}
	maps.Copy(h.header, canonical(c.verdict.Header))
	if !c.verdict.Until.IsZero() {
		h.directives = fmt.Sprintf(":until: %d\n", c.verdict.Until.UnixMilli())
	}
	if !c.sawURL {
		h.directives += ":urls: all\n"
	}
	return respond(h, nil, 0)
}
