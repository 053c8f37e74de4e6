package http

import (
	"context"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"strconv"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/edgecache/edgecache/http/internal/problem"
	"github.com/edgecache/edgecache/internal/netio/headers"
	"github.com/edgecache/edgecache/registry"
)

const (
	defaultLimit = 100
	maxLimit     = 1000
	gzipFrom     = 4 << 10   // bytes; shorter bodies are not worth compressing
	gzipTo       = 256 << 10 // of the bodies that faces keep; to compress longer ones would hold up other requests
)

// list answers GET /v1/services, and the same for a single registry.
func (s *Server) list(c *call) error {
	q, err := c.namesQuery()
	if err != nil {
		return err
	}
	if c.hasIndex {
		err = s.awaitNames(c, q)
	}
	var admitted admission
	if err == nil {
		q.NoCache = c.reloadsList(&q)
		wanted, done := c.whileWanted()
		defer done()
		admitted, err = s.admittedNames(wanted, q, c)
	}
	if err != nil {
		return retryIfNotReady(err)
	}
	page := admitted.NamesPage
	c.listHeaders(&page)
	if c.tellUnfiltered(admitted.unfiltered); admitted.vary != "" {
		c.vary(admitted.vary)
	}
	if c.matched(c.tag(`W/"l`, pageHash(&page))) {
		return nil
	}
	c.compressible(appendPage(c.buffer(), &q, &page))
	return nil
}

// admittedNames gives the filters http.timeout for a page. After that, the page is short.
func (s *Server) admittedNames(ctx context.Context, q registry.NamesQuery, by caller) (admission, error) {
	if s.reader.denies(q.Registry) {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, s.timeout)
		defer cancel()
	}
	return s.reader.admittedNames(ctx, q, by)
}

// reloadsList reports whether the client asks for what the registry lists now. The
// later pages are of the list that the first one has loaded.
func (c *call) reloadsList(q *registry.NamesQuery) bool {
	return q.After == "" && c.noCache()
}

// retryIfNotReady tells the client of a list that is still loading when to ask again.
func retryIfNotReady(err error) error {
	if !errors.Is(err, registry.ErrNotReady) {
		return err
	}
	return problem.Of(err).RetryingAfter(time.Second)
}

// awaitNames waits until the list has another index than the one that the
// client knows, or the client's time is up. Meanwhile it keeps no page in
// memory.
func (s *Server) awaitNames(c *call, q registry.NamesQuery) error {
	q.Limit = 1
	unchanged := func() (bool, error) {
		page, err := s.reader.names(s.base, q, c)
		return err == nil && s.reader.listIndex(q.Registry, page.Index) == c.index, err
	}
	if same, err := unchanged(); !same {
		return err
	}
	ctx, done := s.present.whileThere(s.base, connOf(c.ctx))
	defer done()
	return s.await(ctx, c, registry.Subscribe{Registry: q.Registry, Prefix: &q.Prefix, Kind: q.Kind, Lists: true}, unchanged)
}

// namesQuery reads the parameters. The strings of the query stay valid after
// the call.
func (c *call) namesQuery() (registry.NamesQuery, error) {
	q := registry.NamesQuery{Registry: strings.Clone(c.registry), Limit: defaultLimit, Bounded: true}
	c.wait, c.index, c.hasIndex = -1, 0, false
	if err := c.parse(&listParameters); err != nil {
		return q, err
	}
	cursor := ""
	for _, p := range c.params {
		var err error
		switch p.key {
		case "prefix":
			q.Prefix = strings.Clone(p.value)
		case "kind":
			q.Kind, err = registry.ParseKind(strings.Clone(p.value))
		case "limit":
			q.Limit, err = parseLimit(p.value)
		case "cursor":
			cursor = p.value
		default:
			if err := c.set(p.key, p.value); err != nil {
				return q, err
			}
		}
		if err != nil {
			return q, problem.BadRequest(p.key, "%s: %v", p.key, err)
		}
	}
	if cursor != "" || c.has("cursor") {
		after, err := parseCursor(cursor, &q)
		if err != nil {
			return q, problem.BadRequest("cursor", "cursor: %v", err)
		}
		q.After = after
	}
	return q, c.combine()
}

func parseLimit(value string) (int, error) {
	n, err := strconv.Atoi(value)
	if err != nil || n < 1 || n > maxLimit {
		return 0, fmt.Errorf("%q: a number from 1 to %d expected", value, maxLimit)
	}
	return n, nil
}

// appendCursor appends the cursor for the page after the name last. The cursor
// begins with a hash of the query, so that a cursor of another list is noticed.
func appendCursor(dst []byte, q *registry.NamesQuery, last string) []byte {
	raw := binary.BigEndian.AppendUint32(nil, cursorHash(q, last))
	return base64.RawURLEncoding.AppendEncode(dst, append(raw, last...))
}

func parseCursor(cursor string, q *registry.NamesQuery) (after string, err error) {
	raw, err := decodeCursor(cursor)
	if err != nil || len(raw) < 5 || binary.BigEndian.Uint32(raw) != cursorHash(q, string(raw[4:])) {
		return "", fmt.Errorf("%q is not of this list; give the cursor of the page before, with the same prefix, kind and registry", cursor)
	}
	return string(raw[4:]), nil
}

var errLineBreak = errors.New("line break")

// decodeCursor decodes a cursor strictly. Without the check, the decoder would
// ignore line breaks.
func decodeCursor(cursor string) ([]byte, error) {
	if strings.ContainsAny(cursor, "\r\n") {
		return nil, errLineBreak
	}
	return base64.RawURLEncoding.Strict().DecodeString(cursor)
}

func cursorHash(q *registry.NamesQuery, last string) uint32 {
	h := fnv.New32a()
	for _, part := range []string{"edgecache", q.Registry, q.Prefix, string(q.Kind), last} {
		h.Write([]byte(part))
		h.Write([]byte{0})
	}
	return h.Sum32()
}

// pageHash returns a hash of a page's content, which is the same on all nodes.
func pageHash(page *registry.NamesPage) uint64 {
	h := fnv.New64a()
	for i := range page.Rows {
		r := &page.Rows[i]
		for _, part := range []string{r.Name, r.Registry, string(r.Kind)} {
			h.Write(asBytes(part))
			h.Write([]byte{0})
		}
	}
	h.Write(fmt.Appendf(nil, "%t %t", page.Complete, page.More))
	return h.Sum64()
}

func (c *call) listHeaders(page *registry.NamesPage) {
	c.setNumber(headerAge, uint64(max(page.Age, 0)/time.Second))
	c.setNumber(headerIndex, page.Index)
	c.viewStatus(page.Stale)
	c.setHeader(headerCacheControl, "no-cache")
	c.vary(fasthttp.HeaderAcceptEncoding)
}

func appendPage(dst []byte, q *registry.NamesQuery, page *registry.NamesPage) []byte {
	dst = append(dst, `{"services":[`...)
	for i := range page.Rows {
		if i > 0 {
			dst = append(dst, ',')
		}
		r := &page.Rows[i]
		dst = registry.AppendString(append(dst, `{"name":`...), r.Name)
		dst = registry.AppendString(append(dst, `,"registry":`...), r.Registry)
		dst = append(registry.AppendString(append(dst, `,"kind":`...), string(r.Kind)), '}')
	}
	dst = strconv.AppendUint(append(dst, `],"index":`...), page.Index, 10)
	dst = strconv.AppendInt(append(dst, `,"age_ms":`...), max(page.Age.Milliseconds(), 0), 10)
	dst = strconv.AppendBool(append(dst, `,"stale":`...), page.Stale)
	if page.Frozen {
		dst = append(dst, `,"frozen":true`...)
	}
	dst = strconv.AppendBool(append(dst, `,"complete":`...), page.Complete)
	if page.More && len(page.Rows) > 0 {
		dst = append(dst, `,"cursor":"`...)
		dst = append(appendCursor(dst, q, page.Rows[len(page.Rows)-1].Name), '"')
	}
	return append(dst, '}')
}

// compressible writes a JSON body. It compresses the body if that is long and
// the client accepts gzip.
func (c *call) compressible(b []byte) {
	c.body(typeJSON, b)
	if len(b) < gzipFrom || !headers.AcceptsGzip(c.ctx.Request.Header.Peek(fasthttp.HeaderAcceptEncoding)) {
		return
	}
	c.raw(gzipped(b))
	c.ctx.Response.Header.SetContentEncoding("gzip")
}

func gzipped(b []byte) []byte {
	return fasthttp.AppendGzipBytesLevel(nil, b, fasthttp.CompressDefaultCompression)
}
