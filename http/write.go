package http

import (
	"encoding/json"
	"strconv"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/edgecache/edgecache/internal/model/addresses"
	"github.com/edgecache/edgecache/internal/netio/headers"
	"github.com/edgecache/edgecache/registry"
)

// Media types, in the form that fasthttp takes without converting them.
var (
	typeJSON = []byte("application/json")
	typeText = []byte("text/plain; charset=utf-8")
)

// answer writes the result of a lookup. It writes the headers with the age and
// the state of the answer in any case, and then the body or status 304.
func (c *call) answer(err error) error {
	out := &c.result
	c.noteLookup(err)
	c.freshness(&out.Answer)
	if err != nil {
		c.setHeader(headerCacheControl, "no-cache")
		return err
	}
	rec := out.Record
	c.setHeader(headerRegistry, rec.Key.Registry)
	c.cacheability(out)
	if len(out.Filters) > 0 {
		c.setHeader(headerFilter, asString(c.filters(out.Filters)))
	}
	switch c.view {
	case viewDocument:
		return c.document(rec)
	case viewAddresses:
		out.Selection.DropStandbys(rec)
		addresses.DropRepeats(rec, &out.Selection)
		if !c.matched(c.tag(`"a`, out.Selection.Tag(rec))) {
			c.piecewise(typeText, addressPieces(rec, keep(&out.Selection)))
		}
		return nil
	}
	f := rec.Fragments()
	etag := asBytes(f.ETag())
	if !out.Selection.All || out.Selection.Port != "" {
		etag = c.tag(`W/"s`, out.Selection.Tag(rec))
	}
	size := len(f.All())
	switch t := c.tail(size); {
	case c.matched(etag):
	case t != nil:
		c.ctx.Response.Header.SetContentTypeBytes(typeJSON)
		t.answer(c, out)
	case size >= longBody:
		c.longAnswer(out)
	default:
		c.body(typeJSON, registry.AppendAnswer(c.buffer(), rec, &out.Selection, out.Age, out.Stale))
	}
	return nil
}

// freshness writes Cache-Status, Age and Edgecache-Index.
func (c *call) freshness(a *registry.Answer) {
	c.text = headers.AppendCacheStatus(c.text[:0], a)
	c.setHeader(headerCacheStatus, asString(c.text))
	if a.Record != nil || a.Age > 0 {
		c.setNumber(headerAge, uint64(max(a.Age, 0)/time.Second))
	}
	if a.Index != 0 {
		c.setNumber(headerIndex, a.Index)
	}
}

// viewStatus writes Cache-Status for an answer that is made of many, and so has
// no TTL of its own.
func (c *call) viewStatus(stale bool) {
	c.noteView(stale)
	if stale {
		c.setHeader(headerCacheStatus, "edgecache; hit; ttl=-1")
	} else {
		c.setHeader(headerCacheStatus, "edgecache; hit")
	}
}

// cacheability writes the headers Cache-Control and Vary.
func (c *call) cacheability(out *registry.Result) {
	if out.Vary != "" {
		c.vary(out.Vary)
	}
	left := min(c.live.maxAge, out.TTL) / time.Second
	switch {
	case passing(&out.Answer):
		c.setHeader(headerCacheControl, "no-store")
	case left <= 0 && !out.Private:
		c.setHeader(headerCacheControl, "no-cache")
	case left <= 0:
		c.setHeader(headerCacheControl, "private, no-cache")
	default:
		c.text = c.text[:0]
		if out.Private {
			c.text = append(c.text, "private, "...)
		}
		// A cache subtracts the value of Age from max-age, so add it here.
		c.text = strconv.AppendInt(append(c.text, "max-age="...), int64(left+max(out.Age, 0)/time.Second), 10)
		c.setHeader(headerCacheControl, asString(c.text))
	}
}

func (c *call) filters(outcomes []registry.FilterOutcome) []byte {
	c.text = c.text[:0]
	for i := range outcomes {
		if i > 0 {
			c.text = append(c.text, ", "...)
		}
		c.text = append(append(append(c.text, outcomes[i].Filter...), '='), outcomes[i].Outcome...)
	}
	return c.text
}

// tag returns an ETag that consists of an opening, such as W/"s, and a hash.
func (c *call) tag(opening string, hash uint64) []byte {
	c.text = append(c.text[:0], opening...)
	c.text = strconv.AppendUint(c.text, hash, 16)
	c.text = append(c.text, '"')
	return c.text
}

// matched writes the ETag. If the client has this content already, it sets
// status 304 and returns true.
func (c *call) matched(etag []byte) bool {
	c.setHeader(headerETag, asString(etag))
	if c.seen&seenIfNoneMatch == 0 {
		return false
	}
	have := c.ctx.Request.Header.Peek(fasthttp.HeaderIfNoneMatch)
	if len(have) == 0 || !matchTag(asString(have), strings.TrimPrefix(asString(etag), "W/")) {
		return false
	}
	c.ctx.Response.SetStatusCode(fasthttp.StatusNotModified)
	return true
}

// matchTag reports whether a list of ETags contains opaque. It ignores whether
// the tags are weak.
func matchTag(list, opaque string) bool {
	for list != "" {
		list = strings.TrimLeft(list, " \t,")
		if strings.HasPrefix(list, "*") {
			return true
		}
		list = strings.TrimPrefix(list, "W/")
		if len(list) < 2 || list[0] != '"' {
			return false // this is no ETag, and nobody can tell where the next one begins
		}
		end := strings.IndexByte(list[1:], '"')
		if end < 0 {
			return false
		}
		if list[:end+2] == opaque {
			return true
		}
		list = list[end+2:]
	}
	return false
}

// buffer returns the buffer of the response's body, emptied. The caller gives
// it back with body.
func (c *call) buffer() []byte { return c.ctx.Response.SwapBody(nil)[:0] }

// body sets the body of the response. b must have been appended to what buffer
// returned.
func (c *call) body(mediaType, b []byte) {
	c.ctx.Response.Header.SetContentTypeBytes(mediaType)
	c.ctx.Response.SwapBody(b)
}

// writeJSON answers with v as JSON.
func writeJSON(c *call, status int, v any) error {
	b, err := json.Marshal(v)
	if err != nil {
		return err
	}
	c.ctx.Response.SetStatusCode(status)
	c.ctx.Response.Header.SetContentTypeBytes(typeJSON)
	c.setHeader(headerCacheControl, "no-cache")
	c.raw(b)
	return nil
}

// addressBlock is how many addresses are written to the buffer at a time.
const addressBlock = 500

// addressPieces returns the addresses of all selected instances.
func addressPieces(rec *registry.Record, sel *registry.Selection) pieces {
	return func(yield func(string) bool) {
		var buf []byte
		for from := 0; from < sel.Len(rec); from += addressBlock {
			if buf = appendAddresses(buf[:0], rec, sel, from); !yield(asString(buf)) {
				return
			}
		}
	}
}

// appendAddresses appends one line for each instance with an address. It
// begins with the selected instance at index from, and handles at most
// addressBlock instances.
func appendAddresses(dst []byte, rec *registry.Record, sel *registry.Selection, from int) []byte {
	for i := from; i < min(from+addressBlock, sel.Len(rec)); i++ {
		at := i
		if !sel.All {
			at = int(sel.Picks[i])
		}
		if text := addresses.Text(addresses.Selected(&rec.Instances[at], sel.Port)); text != "" {
			dst = append(append(dst, text...), '\n')
		}
	}
	return dst
}
