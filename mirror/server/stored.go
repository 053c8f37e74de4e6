package server

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"
	"unsafe"

	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/internal/netio/headers"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/bodies"
	"github.com/edgecache/edgecache/mirror/variant"
	"github.com/edgecache/edgecache/registry"
)

// A head has the lines with which a record is sent. It is made once for each record.
type head struct {
	mirror.Head
	lines        string // without those that describe one exchange
	date         string // the line of Date
	exchange     string // the other lines of the stored exchange that any client may get
	unpacked     string // the lines for a client that gets the body unpacked
	partial      string // those of status 206
	unchanged    string // those of status 304
	textSize     int    // of all these, which share one allocation
	lastModified string
	spillID      string   // see [bodies.Store.Pin]; "": the document is too short to count
	file         *hotFile // nil: the document is too short
	detours      *detours // nil: it can have none
	archive      bool     // gzip seems to be a part of the resource, and not of its transfer
	lacksGzip    bool     // see [mirror.Options.LacksGzip]
	negotiated   bool     // the origin says that gzip belongs to the transfer
	unstored     bool     // no record says whether it does
	ofHandler    bool     // it is a result's, and not a record's
	whole        bool     // no range is cut from it
	index        bool     // its rule replaces links in its body

	traits variant.Traits // only of a web site
}

var (
	// ofPacked are the headers that are true only of the packed bytes.
	ofPacked = []string{"Accept-Ranges", "Content-Digest", "Content-Encoding", "Content-Md5", "Digest", "Etag", "Repr-Digest"}
	// ofUnchanged are those of status 304 (RFC 9110, section 15.4.5).
	ofUnchanged = []string{"Cache-Control", "Content-Location", "Etag", "Expires", "Last-Modified", "Vary"}
)

func (s *setup) headOf(rec *registry.Record) *head {
	if h := rec.Derived(&s.heads); h != nil {
		return h.(*head)
	}
	h := &head{Head: *s.Head(rec)}
	h.lastModified, h.whole = h.Get("Last-Modified"), h.Values("Content-Range") != nil
	if h.Status == 0 && !slices.Contains(Reasons[:], string(h.Why)) { // a newer node has made the marker
		h.Why = mirror.ReasonForeign
	}
	if len(rec.Document) > bodies.Tiny {
		h.spillID, h.file = bodies.NewID(), new(hotFile)
	}
	h.detours = s.detoursFor(rec.Key.Name, h)
	h.archive, h.lacksGzip = h.Packed && isArchive(rec.Key.Name, h.Fields), s.LacksGzip(rec, &h.Head)
	if s.Website {
		h.traits = mirror.TraitsOf(rec, &h.Head)
	}
	rule := s.RuleOfName(rec.Key.Name)
	if target, _, _ := strings.Cut(rec.Key.Name, "#"); s.ReplacesLinks(target) {
		header := h.Header()
		maps.Copy(header, rule.ReplaceHeaders(header))
		h.index = s.isIndex("/"+target, header)
	}
	h.writeLines(rule)
	return rec.Derive(&s.heads, h).(*head)
}

// writeLines turns the fields into lines. Those that the rule sets come first.
func (h *head) writeLines(rule *mirror.Rule) {
	set, fields := rule.ReplaceFields(h.Fields)
	h.Fields = nil
	text := appendLines(make([]byte, 0, 2<<10), nil, fields, func(name string) bool { return name == "Date" }) // it stays on the stack
	date := len(text)
	text = appendLines(text, nil, fields, func(name string) bool {
		return name != "Date" && mirror.IsPerExchange(name) && !mirror.IsExchangeID(name)
	})
	exchange := len(text)
	fields = slices.DeleteFunc(fields, func(f mirror.Field) bool { return mirror.IsPerExchange(f.Name) })
	if h.Packed {
		if h.negotiated = lists(fields, "Vary", "Accept-Encoding") || opaque(h.ETag) != h.ETag; h.negotiated { // see [isPackedForTransfer]
			fields = slices.DeleteFunc(fields, func(f mirror.Field) bool { return f.Name == "Accept-Ranges" })
		}
		if !h.archive && !lists(fields, "Vary", "Accept-Encoding") { // caches in front of the mirror must know that not all clients get gzip
			fields = append(fields, mirror.Field{Name: "Vary", Value: "Accept-Encoding"})
			fields.Sort()
		}
		text = appendLines(text, set, fields, func(name string) bool { return !slices.Contains(ofPacked, name) })
		if h.ETag != "" {
			text = append(append(append(text, "Etag: W/"...), opaque(h.ETag)...), "\r\n"...)
		}
	}
	unpacked := len(text)
	text = appendLines(text, set, fields, h.isOfUnchanged)
	unchanged := len(text)
	text = appendLines(text, set, fields, func(string) bool { return true })
	lines, partial := len(text), unchanged
	if slices.ContainsFunc(fields, func(f mirror.Field) bool { return isChecksum(f.Name) }) {
		text, partial = appendLines(text, set, fields, func(name string) bool { return !isChecksum(name) }), lines
	}
	all := string(text)
	h.date, h.exchange, h.unpacked = all[:date], all[date:exchange], all[exchange:unpacked]
	h.unchanged, h.lines, h.partial, h.textSize = all[unpacked:unchanged], all[unchanged:lines], all[partial:], len(all)
}

// DerivedSize implements [registry.Sized]. The strings of [mirror.Head] are those of the record.
func (h *head) DerivedSize() int {
	size := int(unsafe.Sizeof(*h)) + h.textSize + len(h.spillID) + cap(h.Unkeyed)*int(unsafe.Sizeof(""))
	if h.file != nil {
		size += int(unsafe.Sizeof(*h.file))
	}
	if h.detours != nil {
		size += int(unsafe.Sizeof(*h.detours))
	}
	return size + size/16 // the allocator rounds up
}

// isOfUnchanged reports whether status 304 has a header. A browser refuses that status to a page of another origin without
// those of CORS. A handler may change any header while its ETag stays, so only those about the body are left out.
func (h *head) isOfUnchanged(name string) bool {
	ofBody := describesBytes(name) || slices.Contains([]string{"Content-Language", "Content-Range", "Content-Type"}, name)
	return slices.Contains(ofUnchanged, name) || strings.HasPrefix(name, "Access-Control-") || h.ofHandler && !ofBody
}

// isChecksum reports whether clients compare a header with the bytes that they get, even if those are a range.
func isChecksum(name string) bool {
	return name == "Content-Digest" || name == "Content-Md5" || strings.HasPrefix(name, "X-Amz-Checksum-")
}

// appendLines appends the lines of all of set, and of the fields that keep chooses.
func appendLines(lines []byte, set, fields []mirror.Field, keep func(name string) bool) []byte {
	for _, f := range set {
		lines = appendLine(lines, f.Name, trim(f.Value))
	}
	for _, f := range fields {
		if keep(f.Name) {
			lines = appendLine(lines, f.Name, trim(f.Value))
		}
	}
	return lines
}

// isArchive guesses that the origin would send a packed response to any client. The guess
// counts only while the origin cannot be asked.
func isArchive(name string, fields []mirror.Field) bool {
	path := name[:max(strings.IndexAny(name, "?#"), 0)]
	said := lists(fields, "Cache-Control", "no-transform") || strings.HasSuffix(path, ".gz") || strings.HasSuffix(path, ".tgz")
	return said && !lists(fields, "Vary", "Accept-Encoding")
}

// lists reports whether a header's list has a word.
func lists(fields []mirror.Field, name, word string) bool {
	for _, f := range fields {
		if f.Name != name {
			continue
		}
		for member := range headers.Members(f.Value) {
			if sameName(member, word) {
				return true
			}
		}
	}
	return false
}

// answer answers from a record that is not [conn.unfit]. exchange is
// [mirror.Own.Exchange].
func (c *conn) answer(a *registry.Answer, exchange mirror.Fields) error {
	if c.inner != nil {
		c.inner.input.unsynced = isUnsyncedCopy(a)
	}
	if c.exchange = exchange; c.inner != nil && !exchange.Has("Set-Cookie") {
		c.exchange, c.inner.input.identity = nil, c.identify(a.Record)
	}
	return c.answerWith(c.setup.headOf(a.Record), a)
}

// answerWith answers with a head, and the body of a record.
func (c *conn) answerWith(h *head, a *registry.Answer) error {
	if !h.index {
		c.relinking.keepBytes()
	}
	if c.handsOverWhole(h) {
		return c.handOverStored(h, a)
	}
	r, body := &c.request, a.Record.Document
	notModified := h.Status == http.StatusOK && r.reads() && unchanged(r, &h.Head)
	if h.spillID != "" && !notModified && r.method != http.MethodHead {
		if err := c.pin(h, a); err != nil {
			return err
		}
		defer c.setup.bodies.Unpin(body)
	}
	switch {
	case notModified:
		c.beginStored(http.StatusNotModified, h.unchanged, h, a)
	case h.Bodiless && c.request.mustUnpack(h):
		c.beginStored(h.Status, h.unpacked, h, a)
		c.stream(http.NoBody, -1)
		return nil
	case h.Bodiless:
		c.beginStored(h.Status, h.lines, h, a)
		c.stream(http.NoBody, h.Length)
		return nil
	case h.Body.ID != "":
		return c.answerFromBodies(h, a)
	case c.request.mustUnpack(h):
		return c.unpack(h, a, bytes.NewReader(body))
	default:
		p := partOf(r, h, int64(len(body)))
		c.beginPart(p, h, a)
		if p.several != nil {
			c.sendSeveral(p, seekInDocument(body))
			return nil
		}
		if c.finishFromFile(h, a.Record, p) {
			return nil
		}
		body = body[p.from:p.to]
	}
	if !a.Hit {
		c.server.batch.Yield()
	}
	if relinked := c.relinking.keptBody(); relinked != nil {
		c.endHead(int64(len(relinked)))
		c.send(relinked)
	} else {
		c.finish(body)
	}
	return nil
}

func (r *request) mustUnpack(h *head) bool {
	return h.Packed && !h.archive && !r.fields.AcceptsGzip()
}

func seekInDocument(document []byte) seeker {
	return func(s span) (io.Reader, error) { return bytes.NewReader(document[s.from:]), nil }
}

// beginPart begins the answer with all of a body or a range of it.
func (c *conn) beginPart(p part, h *head, a *registry.Answer) {
	switch {
	case !p.ranged:
		c.beginStored(h.Status, h.lines, h, a)
	case p.several != nil:
		c.beginStored(http.StatusPartialContent, h.partial, h, a)
	case p.from == p.to:
		c.beginStored(http.StatusRequestedRangeNotSatisfiable, "Cache-Control: no-store\r\n", h, a)
		c.out = fmt.Appendf(c.out, "Content-Range: bytes */%d\r\n", p.size)
	default:
		c.beginStored(http.StatusPartialContent, h.partial, h, a)
		c.out = fmt.Appendf(c.out, "Content-Range: bytes %d-%d/%d\r\n", p.from, p.to-1, p.size)
	}
}

func outcomeOf(a *registry.Answer) traffic.Outcome {
	switch {
	case a.Stale && (a.Hit || a.Details&registry.DetailSIE != 0): // a leaf may have just fetched its parent's stale copy
		return traffic.Stale
	case a.Hit:
		return traffic.Hit
	case a.Fwd != registry.ForwardMiss:
		return traffic.Revalidated
	}
	return traffic.Miss
}

func (c *conn) beginStored(status int, lines string, h *head, a *registry.Answer) {
	c.begin(status)
	if c.out = append(c.out, lines...); h.ofHandler {
		c.out = append(append(c.out, h.date...), h.exchange...)
		c.endResult(h.date != "")
		return
	}
	c.countStored(h, a)
	c.relinking.noteRecord(a.Record)
	c.describeExchange(h, a)
	if a.Stale && mirror.IsLastCopy(a.Record) {
		c.line("Cache-Control", "no-store")
	}
	c.number("Age", int64((h.Age+max(a.Age, 0))/time.Second))
	a.Details |= detailOf(h.Audience)
	c.out = append(headers.AppendCacheStatus(append(c.out, "Cache-Status: "...), a), "\r\n"...)
}

// detailOf marks the responses that are stored for nobody, since `stored` alone would promise them for an outage.
func detailOf(a mirror.Audience) registry.Details {
	switch a {
	case mirror.ForRevalidation:
		return registry.DetailUnshared
	case mirror.ForOneRequest:
		return registry.DetailTicket
	}
	return 0
}

// describeExchange adds Date and the like. A client whose request has reached the origin from this
// node gets those of its own exchange, with its request id and its cookies. A handler gets them only if there
// are cookies, because its result could otherwise not be kept.
func (c *conn) describeExchange(h *head, a *registry.Answer) {
	switch {
	case !a.Hit && c.exchange != nil:
		if c.setup.own { // see relay
			c.exchange.Del("Set-Cookie")
		}
		_, c.exchange = c.setup.Rule(c.request.target).ReplaceFields(c.exchange) // the head has those that the rule sets
		for _, f := range c.exchange {
			if f.Name != "Set-Cookie" || !c.request.wouldLoseCookie(f.Value) {
				c.line(f.Name, f.Value)
			}
		}
	case !a.Hit && a.Record.Wishes.TTL == 0 && c.inner == nil: // the record keeps its first Date while the origin repeats it
		c.line("Date", time.Now().Add(-a.Age).UTC().Format(http.TimeFormat))
		c.out = append(c.out, h.exchange...)
	default:
		c.out = append(append(c.out, h.date...), h.exchange...)
	}
}

func noGzip() *refusal {
	return refuse(http.StatusBadGateway, "the origin's response says gzip, but is not")
}

// unpack answers a client that takes no gzip, if the origin cannot. The body may unpack to any size.
func (c *conn) unpack(h *head, a *registry.Answer, packed io.Reader) error {
	body, err := gzip.NewReader(packed)
	if err != nil {
		return noGzip()
	}
	c.beginStored(h.Status, h.unpacked, h, a)
	c.stream(body, -1)
	return nil
}
