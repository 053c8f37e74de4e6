package handler

import (
	"strconv"
	"time"

	"github.com/edgecache/edgecache/internal/model/web"
)

// admit stands in place of the status if the guest lets the request go on.
const admit = "admit"

var errNoVerdict = invalid("only a head that begins with %q has the lines :until: and :urls:", admit)

// directVerdict reads a line that says for what a verdict holds, and reports whether it is one.
func (h *head) directVerdict(key, value string) (known bool, err error) {
	switch key {
	case "until":
		const latest = 1 << 53 // far beyond any lifetime, and short of an overflow
		ms, err := strconv.ParseInt(value, 10, 64)
		if err != nil {
			return true, invalid(":until: %.100q: whole milliseconds since 1970 expected", value)
		}
		h.verdict.Until = time.UnixMilli(min(max(ms, 0), latest))
	case "urls":
		if h.verdict.AllURLs = true; value != "all" {
			return true, invalid(":urls: %.100q: all expected", value)
		}
	default:
		return false, nil
	}
	return true, nil
}

// verdictOf returns the result of a guest that admits the request.
func (r *request) verdictOf(h *head, flags uint32) (*web.Result, error) {
	if h.body != nil || h.headers != 0 {
		return nil, invalid("a verdict has neither a body nor the line :headers:, since the request goes on with its own")
	}
	r.client.passed = true
	changes := web.Response{Header: h.own, Body: web.BodyOf(nil, false)}
	return &web.Result{Response: changes, Verdict: new(h.verdict), Volatile: flags&flagVolatile != 0}, nil
}
