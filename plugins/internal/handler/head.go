package handler

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/plugins/internal/calls"
)

var errLongHead = errors.New("a head of at most 64 KiB expected")

// A head is what the guest says of a fetch or of its response.
type head struct {
	first   string
	headers int64        // the handle whose headers it begins with; 0: none
	own     http.Header  // a name without lines is dropped
	body    *web.Body    // nil: none
	made    []byte       // the body, if the guest has made it
	caching *web.Caching // nil: it has no such line
	verdict web.Verdict
}

func invalid(format string, args ...any) error {
	return fmt.Errorf("%w: %w", web.ErrInvalid, fmt.Errorf(format, args...))
}

// readHead reads the first four arguments of http_send, http_start or http_respond.
func (r *request) readHead(stack []uint64) (h head, err error) {
	switch size := uint32(stack[3]); {
	case uint32(stack[1]) > calls.MaxHead:
		return h, errLongHead
	case int64(size) > int64(r.handler.limits.body):
		return h, web.TooLarge(r.handler.limits.body)
	}
	var lines []string
	h.first, lines = calls.SplitHead(string(r.instance.Bytes(stack[0], stack[1])))
	for ; len(lines) > 0 && strings.HasPrefix(lines[0], ":"); lines = lines[1:] {
		if err := r.direct(&h, lines[0]); err != nil {
			return h, err
		}
	}
	for i, line := range lines {
		name, value, err := calls.Field(line)
		if err != nil {
			return h, invalid("%w", err)
		}
		if !calls.IsHosts(name) {
			values := h.own[name]
			if values == nil {
				values = lines[i : i : i+1] // the first value takes the place of its line
			}
			h.set(name, append(values, value))
		} else if !isCopiedAlong(name) {
			r.handler.Notice(r.path(), "the node ignores the header "+name+", which only it may set")
		}
	}
	switch made := r.instance.Bytes(stack[2], stack[3]); {
	case len(made) == 0:
	case h.body != nil:
		return h, invalid("a body or the line :body: expected, not both")
	default:
		if err = r.quota.Take(weight(made)); err == nil {
			h.made = bytes.Clone(made)
			h.body = web.BodyOf(h.made, false)
		}
	}
	return h, err
}

// isCopiedAlong reports whether a header of the host's is in most messages, so that a guest which
// copies their headers sets it without meaning to.
func isCopiedAlong(name string) bool {
	return name == "Content-Length" || name == "Connection" || name == "Accept-Encoding"
}

// weight returns how much of a body that the guest has made counts against its quota. A
// small one does not, so that the guest can still say that it has run out.
func weight(made []byte) int {
	const free = 16 << 10
	return max(0, len(made)-free)
}

func (h *head) set(name string, lines []string) {
	if h.own == nil {
		h.own = http.Header{}
	}
	h.own[name] = lines
}

// direct reads a line that begins with a colon.
func (r *request) direct(h *head, line string) error {
	key, value, _ := strings.Cut(line[1:], ":")
	if value = strings.Trim(value, " "); key == "drop" {
		name, rest, err := calls.Field(value + ":")
		if err != nil || rest != "" {
			return invalid("%.100q: the name of a header expected", line)
		}
		h.set(name, nil)
		return nil
	}
	if known, err := h.directCaching(key, value); known {
		return err
	}
	if known, err := h.directVerdict(key, value); known {
		return err
	}
	handle, err := strconv.ParseInt(value, 10, 64)
	if err != nil || key != "headers" && key != "body" {
		return invalid("%.100q: :headers: or :body: and a handle expected, or :drop: and a name", line)
	}
	if p := r.flows.pipes[handle]; p != nil && key == "body" {
		h.body = p.body
		return nil
	}
	m, _, err := r.message(handle)
	switch {
	case err != nil:
		return invalid("%s: %v", line, err) //nolint:errorlint // the code of the handle must not pass for that of this head
	case key == "headers":
		h.headers = handle
	default:
		h.body, m.passed = m.body, true
	}
	return nil
}

// over returns the head's own headers on top of others, which it does not change. It uses the own ones up.
func (h *head) over(base http.Header) http.Header {
	switch {
	case h.own == nil && base == nil:
		return http.Header{}
	case h.own == nil:
		return base
	}
	for name, lines := range base {
		if _, set := h.own[name]; !set {
			h.own[name] = slices.Clip(lines)
		}
	}
	maps.DeleteFunc(h.own, func(_ string, lines []string) bool { return lines == nil })
	return h.own
}

// fetchOf returns the fetch that a head describes.
func (r *request) fetchOf(h *head) (*fetch, error) {
	method, target, err := calls.RequestLine(h.first)
	if err != nil {
		return nil, invalid("%w", err)
	}
	if h.verdict != (web.Verdict{}) {
		return nil, errNoVerdict
	}
	f := &fetch{made: h.made, request: web.Request{Method: method, URL: target, Inherits: h.headers == clientHandle, Header: h.own, Body: h.body, Caching: h.caching}}
	if h.headers > clientHandle {
		f.request.Header = h.over(r.handle(h.headers).response.Header).Clone()
		maps.DeleteFunc(f.request.Header, func(name string, _ []string) bool { return calls.IsHosts(name) })
	}
	return f, nil
}

// These are the flags of http_respond.
const (
	flagCacheable = 1
	flagVolatile  = 2
	flagGoesOn    = 4
)

// resultOf returns the result that a head describes.
func (r *request) resultOf(h *head, flags uint32) (*web.Result, error) {
	if h.caching != nil {
		return nil, invalid("only a fetch has the lines about caching")
	}
	if flags&^(flagCacheable|flagVolatile|flagGoesOn) != 0 {
		return nil, invalid("flags %d: 0 to 7 expected", flags)
	}
	if h.first == admit {
		return r.verdictOf(h, flags)
	}
	const least, most = 200, 599
	status, _ := strconv.Atoi(h.first)
	if len(h.first) != len("200") || status < least || status > most {
		return nil, invalid("%.100q: a status from %d to %d expected", h.first, least, most)
	}
	if h.verdict != (web.Verdict{}) {
		return nil, errNoVerdict
	}
	if h.body != nil && h.body.Flows && flags&flagGoesOn == 0 {
		return nil, invalid("a pipe needs the flag %d, since the call must go on to fill it", flagGoesOn)
	}
	var base http.Header
	if h.headers == clientHandle {
		base = r.headers()
	} else if h.headers != 0 {
		base = r.handle(h.headers).response.Header
	}
	if h.body == nil {
		h.body = web.BodyOf(nil, false)
	}
	return &web.Result{Response: web.Response{Status: status, Header: h.over(base), Body: h.body}, Cacheable: flags&flagCacheable != 0, Volatile: flags&flagVolatile != 0}, nil
}
