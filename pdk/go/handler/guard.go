package handler

import (
	"errors"
	"fmt"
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

// Admit lets the present request go on, with its body, to the next handler or the cache. It has no effect if
// the handler also writes a status or a body. It needs ABI 1.6.
func Admit(v Verdict) {
	if present != nil {
		present.verdict = &v
	}
}

// Guard is [Handle] for a handler that needs only the request's headers. It does not see the URL unless it
// calls [Request], so the node keeps its verdict for all URLs. If check neither calls [Admit] nor writes, the client gets 403.
func Guard(start func() error, check func(w http.ResponseWriter, header http.Header)) {
	register(start, func(c *call, w *writer) {
		if check(w, c.shown.Clone()); c.verdict == nil {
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

func (c *call) admit() error {
	h := head{first: "admit", header: canonical(c.verdict.Header), drops: true}
	if !c.verdict.Until.IsZero() {
		h.directives = fmt.Sprintf(":until: %d\n", c.verdict.Until.UnixMilli())
	}
	if !c.sawURL {
		h.directives += ":urls: all\n"
	}
	return respond(h, nil, 0)
}
