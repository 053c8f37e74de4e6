//go:build !wasip1

package handler

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"log"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// A Host stands in for the node under go test. It has no cache.
type Host struct {
	Config  map[string]string // by JSON pointer, such as "/greeting"
	Headers []string          // needs.headers of the manifest; nil: the handler is shown all
	Origin  http.Handler      // answers the fetches, for all mirrors; nil: each fetch fails; it gets a [Caching] as headers such as :ttl

	Bindings map[string]map[string]string // the values of each, by their keys
}

// An Answer is the response of a handler.
type Answer struct {
	Status    int
	Header    http.Header
	Body      string
	Passed    bool // the body did not come from the module
	Cacheable bool
	Expiring  bool

	Admitted bool      // the request goes on with Header, and there is no response
	Until    time.Time // of the [Verdict]
	AllURLs  bool      // the guard has not seen the URL
}

// Serve starts the registered handler, and gives it a request, such as one of
// httptest.NewRequest. It returns an error where a node would answer 502.
func (h Host) Serve(r *http.Request) (*Answer, error) {
	var sent []byte
	if r.Body != nil {
		var err error
		if sent, err = io.ReadAll(r.Body); err != nil {
			return nil, err
		}
	}
	serving.Lock()
	defer serving.Unlock()
	native = nativeCall{Host: h, request: r, messages: []*message{clientHandle: {header: r.Header, body: sent}}}
	if doStart() != 0 || doHandle() != 0 {
		return nil, errors.New(native.failure)
	}
	return native.answer, nil
}

var (
	serving sync.Mutex // protects native and present
	native  nativeCall
)

type nativeCall struct {
	Host

	request  *http.Request
	messages []*message // by handle; nil: closed
	answer   *Answer
	failure  string // of the module
	reason   string // of the host
}

type message struct {
	status int
	header http.Header
	body   []byte
	read   int
	passed bool
}

func (c *nativeCall) refuse(reason string) int {
	c.reason = reason
	return codeInvalid
}

// parse returns the first line of a head and its message, which is nil if the head names a closed handle.
func (c *nativeCall) parse(text string, made []byte) (first string, m *message) {
	first, rest, _ := strings.Cut(text, "\n")
	m, own := &message{header: http.Header{}, body: made}, http.Header{}
	for line := range strings.Lines(rest) {
		switch name, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), ": "); name {
		case ":headers":
			maps.Copy(m.header, c.request.Header)
		case ":drop":
			m.header.Del(value)
		case ":body":
			handle, _ := strconv.Atoi(value) // the kit has written it
			if c.messages[handle] == nil {
				return first, nil
			}
			m.body, m.passed = c.messages[handle].body, true
		default:
			own.Add(name, value)
		}
	}
	maps.Copy(m.header, own)
	return first, m
}

// value returns the handle of the answer to [Value].
func (c *nativeCall) value(binding, escaped string) int64 {
	if c.Bindings[binding] == nil {
		return int64(c.refuse("the Host has no binding " + binding))
	}
	key, _ := url.PathUnescape(escaped) // the kit has written it
	m := &message{status: http.StatusNotFound}
	if value, found := c.Bindings[binding][key]; found {
		m = &message{status: http.StatusOK, body: []byte(value)}
	}
	c.messages = append(c.messages, m)
	return int64(len(c.messages) - 1)
}

func (c *nativeCall) admit(lines string) {
	_, m := c.parse("admit\n:headers: 1\n"+lines, nil)
	c.answer = &Answer{Admitted: true, Header: m.header, AllURLs: m.header[":urls"] != nil}
	if until, err := strconv.ParseInt(m.header.Get(":until"), 10, 64); err == nil {
		c.answer.Until = time.UnixMilli(until)
	}
	delete(m.header, ":urls")
	delete(m.header, ":until")
}

func give(text string, buffer []byte) int {
	copy(buffer, text)
	return len(text)
}

func hostLog(_ Level, text string) { log.Print(text) }

func hostError(text string) { native.failure = text }

func hostReason(buffer []byte) int { return give(native.reason, buffer) }

func hostConfig(pointer string, buffer []byte) int {
	if value, ok := native.Config[pointer]; ok {
		return give(value, buffer)
	}
	return -1
}

func hostInput(slot int32, buffer []byte) int {
	switch r := native.request; {
	case slot == slotRequest:
		return give(r.Method+" http://"+cmp.Or(r.Host, r.URL.Host)+r.URL.RequestURI(), buffer)
	case len(native.messages[clientHandle].body) > 0:
		return 0
	}
	return -1
}

// maxBody is a node's limit for a body that a module with the default memory reads or makes.
const (
	maxBody   = 32 << 20
	bodyLimit = " at most 32 MiB; pass a larger one on without reading it"
)

func hostSend(head string, made []byte, _ int32) int64 {
	if len(made) > maxBody {
		return int64(native.refuse("a handler makes a body of" + bodyLimit))
	}
	first, m := native.parse(head, made)
	if m != nil && m.header[":binding"] != nil {
		return native.value(m.header.Get(":binding"), strings.TrimPrefix(first, "GET /?"))
	}
	if m == nil || native.Origin == nil {
		return int64(native.refuse("the body is closed, or the Host has no Origin"))
	}
	method, target, _ := strings.Cut(first, " ")
	if strings.HasPrefix(target, "/") {
		target = "http://" + native.request.Host + target
	}
	r, err := http.NewRequestWithContext(native.request.Context(), method, target, bytes.NewReader(m.body))
	if err != nil {
		return int64(native.refuse(err.Error()))
	}
	r.Header = m.header
	w := httptest.NewRecorder()
	native.Origin.ServeHTTP(w, r)
	native.messages = append(native.messages, &message{status: w.Code, header: w.Header(), body: w.Body.Bytes()})
	return int64(len(native.messages) - 1)
}

func hostRespond(head string, made []byte, flags int32) int {
	if len(made) > maxBody {
		return native.refuse("a handler makes a body of" + bodyLimit)
	}
	if lines, admits := strings.CutPrefix(head, "admit\n"); admits {
		native.admit(lines)
		return 0
	}
	first, m := native.parse(head, made)
	status, _ := strconv.Atoi(first) // the kit has written it
	if m == nil || status < 200 || status > 599 {
		return native.refuse("a status from 200 to 599 and an open body expected")
	}
	native.answer = &Answer{Status: status, Header: m.header, Body: string(m.body), Passed: m.passed, Cacheable: flags&flagCacheable != 0, Expiring: flags&flagVolatile != 0}
	return 0
}

func hostStatus(handle int64) int { return native.messages[handle].status }

func hostHeaders(handle int64, buffer []byte) int {
	narrowed := handle == clientHandle && native.Headers != nil
	var lines strings.Builder
	for name, values := range native.messages[handle].header {
		if narrowed && !slices.ContainsFunc(native.Headers, func(needed string) bool { return strings.EqualFold(needed, name) }) {
			continue
		}
		for _, value := range values {
			lines.WriteString(name + ": " + value + "\n")
		}
	}
	return give(lines.String(), buffer)
}

func hostRead(handle int64, buffer []byte) int {
	m := native.messages[handle]
	if len(m.body) > maxBody {
		return native.refuse("a handler reads a body of" + bodyLimit)
	}
	n := copy(buffer, m.body[m.read:])
	m.read += n
	return n
}

func hostClose(handle int64) { native.messages[handle] = nil }
