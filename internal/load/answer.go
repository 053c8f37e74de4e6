package load

import (
	"bytes"
	"errors"
	"math"
	"slices"
	"strconv"
	"strings"
	"unsafe"

	"github.com/edgecache/edgecache/internal/netio/headers"
)

// maxHead is how long the status line and the headers of an answer may be.
const maxHead = 64 << 10

var (
	errHead    = errors.New("not an HTTP/1.1 answer")
	errBody    = errors.New("a body of unclear length")
	errTooMuch = errors.New("more than one answer to a request")
)

// An answer is an HTTP/1.1 response that is read in pieces, as they arrive. It
// is used again for the next response, so that reading allocates nothing.
type answer struct {
	status int
	closes bool // the server closes the connection after this answer
	stale  bool
	asked  bool   // the cache had to ask its registry
	detail []byte // the detail in Cache-Status; valid until reset
	age    int64  // seconds; -1: the answer does not say

	told     bool  // it has a Cache-Status
	expired  bool  // the cache asked although it had a copy
	stored   bool  // the cache says that it has this answer
	unstored bool  // the cache had no copy and has kept none, or it has one that it serves to nobody
	ttl      int64 // seconds for which it stays fresh; 0 if it does not say

	bodiless bool // it answers a HEAD

	keep bool   // whether body is kept; all other answers are only counted
	body []byte // valid until reset

	part part
	left int64  // bytes that are missing of the body or the chunk
	line []byte // a head or the line before a chunk that has come in part
}

// A part is what an answer goes on with.
type part int

const (
	head part = iota
	sized
	chunkLine
	chunk
	chunkEnd
	trailer
	untilClose
	complete
)

func (a *answer) reset(keep bool) {
	*a = answer{age: -1, keep: keep, body: a.body[:0], line: a.line[:0], detail: a.detail[:0]}
}

// feed reads the next piece, and reports whether the answer is complete.
func (a *answer) feed(p []byte) (done bool, err error) {
	for len(p) > 0 && a.part != complete {
		switch a.part {
		case head:
			p, err = a.feedHead(p)
		case sized, chunk, untilClose:
			p = a.feedBody(p)
		default:
			p, err = a.feedLine(p)
		}
		if err != nil {
			return false, err
		}
	}
	if len(p) > 0 {
		return false, errTooMuch
	}
	return a.part == complete, nil
}

// end reports whether the answer is complete once the server has closed the
// connection.
func (a *answer) end() bool { return a.part == untilClose }

func (a *answer) feedHead(p []byte) (rest []byte, err error) {
	text := p
	if len(a.line) > 0 {
		a.line = append(a.line, p...)
		text = a.line
	}
	i := bytes.Index(text, []byte("\r\n\r\n"))
	if i < 0 {
		if len(text) > maxHead {
			return nil, errHead
		}
		if len(a.line) == 0 {
			a.line = append(a.line, p...)
		}
		return nil, nil
	}
	rest = p[len(p)-(len(text)-i-4):]
	err = a.parseHead(text[:i+2])
	a.line = a.line[:0]
	return rest, err
}

// parseHead reads the status line and the headers, each with its line break.
func (a *answer) parseHead(text []byte) error {
	if len(text) < len("HTTP/1.1 200\r\n") || !bytes.HasPrefix(text, []byte("HTTP/1.")) {
		return errHead
	}
	status, ok := digits(text[9:12])
	if !ok || status < 100 {
		return errHead
	}
	a.status, a.closes = int(status), text[7] == '0'
	a.part, a.left = untilClose, -1
	text = text[bytes.IndexByte(text, '\n')+1:]
	for len(text) > 0 {
		end := bytes.IndexByte(text, '\n')
		if err := a.header(bytes.TrimSuffix(text[:end], []byte("\r"))); err != nil {
			return err
		}
		text = text[end+1:]
	}
	switch {
	case a.status < 200: // the real answer follows
		bodiless := a.bodiless
		a.reset(a.keep)
		a.bodiless = bodiless
	case a.bodiless, a.status == 204, a.status == 304, a.part != chunkLine && a.left == 0:
		a.part = complete
	case a.part != chunkLine && a.left > 0:
		a.part = sized
	case a.part == untilClose:
		a.closes = true
	}
	return nil
}

// header reads the headers that matter. They are told apart by their length
// first, since most matter not.
func (a *answer) header(line []byte) error {
	colon := bytes.IndexByte(line, ':')
	if colon < 0 {
		return errHead
	}
	name, value := line[:colon], bytes.TrimSpace(line[colon+1:])
	switch {
	case is(name, "content-length"):
		n, ok := digits(value)
		if !ok || a.left >= 0 && a.left != n {
			return errBody
		}
		a.left = n
	case is(name, "transfer-encoding"):
		if !is(value, "chunked") {
			return errBody
		}
		a.part = chunkLine
	case is(name, "connection"):
		a.closes = is(value, "close") || a.closes && !is(value, "keep-alive")
	case is(name, "cache-status"):
		a.cacheStatus(value)
	case is(name, "age"):
		if n, ok := digits(value); ok {
			a.age = n
		}
	}
	return nil
}

// is reports whether text is a word in lower case, whatever its own case.
func is(text []byte, word string) bool {
	return len(text) == len(word) && bytes.EqualFold(text, []byte(word))
}

// old are the details of edgecache that tell of an old answer. An answer may be
// old although its TTL has not ended, for instance after an invalidation.
var old = []string{"stale-", "verify-timeout", "invalidated", "empty-unconfirmed", "unsynced", "frozen"}

// forNobody are the details of edgecache for a stored answer that is no hit later, and that no outage serves.
var forNobody = []string{"unshared", "ticket"}

// cacheStatus reads the header of RFC 9211. If several caches took part, the last one counts, since it
// is the nearest. A handler is none: whether it ran says nothing about calls to the origin.
func (a *answer) cacheStatus(value []byte) {
	nearest := ""
	for member := range headers.Members(unsafe.String(unsafe.SliceData(value), len(value))) {
		if !strings.HasPrefix(member, headers.HandlerStatus) {
			nearest = member
		}
	}
	facts, detail, _ := strings.Cut(nearest, "detail=")
	detail, _, _ = strings.Cut(detail, ";")
	a.detail = append(a.detail[:0], strings.Trim(detail, `"`)...)
	has := func(word string) bool { return strings.Contains(facts, word) }
	a.told, a.asked, a.expired = true, has("fwd="), has("fwd=stale")
	hadNone := a.asked && !a.expired && !has("fwd=request")
	a.unstored = hadNone && !has("stored") && !has("collapsed")
	a.stored = has(" hit") || has(";hit") || has("stored") || has("collapsed") || has("fwd-status=304")
	for _, word := range forNobody {
		if strings.Contains(detail, word) {
			a.unstored, a.detail = true, append(a.detail[:0], word...)
		}
	}
	a.ttl = 0
	if _, ttl, ok := strings.Cut(facts, "ttl="); ok {
		ttl, _, _ = strings.Cut(ttl, ";")
		a.ttl, _ = strconv.ParseInt(ttl, 10, 32) // a wrong one says nothing
	} else if nearest == "" { // a handler has answered without a fetch
		a.ttl = math.MaxInt32
	}
	a.stale = has("ttl=-") || slices.ContainsFunc(old, func(word string) bool { return strings.Contains(detail, word) })
}

func (a *answer) feedBody(p []byte) (rest []byte) {
	n := len(p)
	if a.part != untilClose {
		n = int(min(int64(n), a.left))
		a.left -= int64(n)
	}
	if a.keep {
		a.body = append(a.body, p[:n]...)
	}
	if a.left == 0 {
		if a.part == sized {
			a.part = complete
		} else {
			a.part = chunkEnd
		}
	}
	return p[n:]
}

// feedLine reads a line around the chunks of a body.
func (a *answer) feedLine(p []byte) (rest []byte, err error) {
	end := bytes.IndexByte(p, '\n')
	if end < 0 {
		if len(a.line)+len(p) > maxHead {
			return nil, errBody
		}
		a.line = append(a.line, p...)
		return nil, nil
	}
	line := p[:end]
	if len(a.line) > 0 {
		a.line = append(a.line, line...)
		line = a.line
	}
	line = bytes.TrimSuffix(line, []byte("\r"))
	a.line = a.line[:0]
	switch {
	case a.part == chunkLine:
		size, _, _ := bytes.Cut(line, []byte(";"))
		n, err := strconv.ParseInt(string(bytes.TrimSpace(size)), 16, 63) // of so short a text, no copy is made
		if err != nil || n < 0 {
			return nil, errBody
		}
		if a.part, a.left = chunk, n; n == 0 {
			a.part = trailer
		}
	case a.part == chunkEnd && len(line) > 0:
		return nil, errBody
	case a.part == chunkEnd:
		a.part = chunkLine
	case len(line) == 0:
		a.part = complete
	}
	return p[end+1:], nil
}

// digits reads a number without a sign.
func digits(text []byte) (n int64, ok bool) {
	if len(text) == 0 || len(text) > 18 {
		return 0, false
	}
	for _, b := range text {
		if b < '0' || b > '9' {
			return 0, false
		}
		n = n*10 + int64(b-'0')
	}
	return n, true
}
