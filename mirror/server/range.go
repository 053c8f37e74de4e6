package server

import (
	"cmp"
	"context"
	"errors"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/netio/headers"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/bodies"
	"github.com/edgecache/edgecache/registry"
)

// The cache fetches only whole bodies, and a range may lie gigabytes into one. So the origin cuts each range whose bytes
// the node cannot have at once. That is decided twice:
//
//  1. Before the lookup, [conn.passesForRange] passes a range for which a fetch is unlikely to help. The
//     node then fetches the whole body behind the client, if [conn.prefetch] finds that worth it.
//  2. After the lookup, [conn.tryRangeAtOrigin] passes a range that the result cannot serve. The fetch goes on, and fills
//     the cache. The client gets its result unless the origin cuts the range, because a URL may work only once.
//
// A leaf without a way to the origin takes only the second step, and asks through its parent.

// asksForRange also counts a range that is withheld until the response is known to be no index.
func (c *conn) asksForRange() bool {
	return c.request.method == http.MethodGet && (c.request.has("Range") || c.relinking.withheld.Has("Range"))
}

// passesForRange reports whether the request has a range that goes to the origin without a fetch.
func (c *conn) passesForRange() bool {
	r := &c.request
	if r.method != http.MethodGet || !r.has("Range") || c.isStranded() {
		return false
	}
	from, _, single := parseRange(r.get("Range"), math.MaxInt64)
	isFar := !single || from > min(cmp.Or(int64(c.setup.MaxBody), bodies.Short), bodies.Short)
	isFutile := c.server.ranges.get(c.rangeKey()).isFutile()
	if !isFar && !isFutile {
		return false
	}
	held, isCurrent := c.peekForRange()
	length, isThere := c.lengthOf(&held)
	if isThere {
		h := c.setup.headOf(held.Record)
		// Without a validator, a fetch brings the whole body again.
		mayConfirm := h.ETag != "" || mirror.SettledDate(held.Record) != ""
		isCheap := !isFutile && (mayConfirm || h.Body.ID == "")
		if isCurrent || isCheap {
			return false
		}
	}
	c.server.ranges.update(c.rangeKey(), func(n *rangeNote) { n.copied = length })
	return true
}

// peekForRange returns what the cache holds, and whether the client may have that without a fetch.
func (c *conn) peekForRange() (held found, isCurrent bool) {
	maxAge := c.query.MaxAge
	c.query.MaxAge = -1
	held = c.peek()
	c.query.MaxAge = maxAge
	if held.err != nil { // aria2 asks for the first part with another Accept
		held = c.lookUp(c.server.base, mirror.ToLook)
	}
	return held, held.final && (maxAge < 0 || held.Age < maxAge)
}

// lengthOf returns the length of a body that the node has or is receiving, which is -1 if it is not known yet.
func (c *conn) lengthOf(held *found) (length int64, isThere bool) {
	if held.err != nil || !mirror.IsResponse(held.Record) {
		return 0, false
	}
	id := c.setup.headOf(held.Record).Body.ID
	if id == "" {
		return int64(len(held.Record.Document)), true
	}
	body, err := c.setup.bodies.Watch(held.Record.Key, id)
	if err != nil {
		return 0, false
	}
	defer body.Close()
	length, _ = body.Progress()
	return length, true
}

// tryRangeAtOrigin lets the origin cut a range that the result of a lookup cannot serve. It reports whether the client has its answer.
func (c *conn) tryRangeAtOrigin(got *found) bool {
	if !c.asksForRange() {
		return false
	}
	if got.err == nil && mirror.IsResponse(got.Record) {
		return c.tryRangeOfRecord(got)
	}
	own := got.own.Response
	if own == nil {
		return false
	}
	if refusesWholeBody(own.StatusCode) {
		return c.passRange(got, nil, c.setup.Timeout)
	}
	c.relinking.keepBytesUnlessIndex(outbound.ReplyOf(own))
	h := headOfOwn(own)
	if !c.needsBytesOf(h) || isEventStream(own.Header) || !needsOriginsCut(&c.request, h, own.ContentLength) {
		return false
	}
	return c.passRange(got, nil, mirror.LeastFallbackTimeout)
}

func (c *conn) tryRangeOfRecord(got *found) bool {
	r, rec := &c.request, got.Record
	h, timeout := c.setup.headOf(rec), mirror.FallbackTimeout(rec)
	if h.index || c.unfit(rec) != "" {
		return false
	}
	c.relinking.keepBytes()
	switch {
	case refusesWholeBody(h.Status):
		return c.passRange(got, nil, timeout)
	case !c.needsBytesOf(h):
		return false
	case h.Body.ID == "":
		return isPackedForTransfer(r, h) && needsOriginsCut(r, h, int64(len(rec.Document))) && c.passRange(got, nil, timeout)
	}
	body, err := c.setup.bodies.Watch(rec.Key, h.Body.ID)
	if err != nil {
		return false
	}
	defer body.Close()
	if note := c.server.ranges.get(c.rangeKey()); note.futile > 0 && note.body == h.Body.ID { // the origin has confirmed that body
		c.server.ranges.update(note.key, func(n *rangeNote) { n.futile = 0 })
	}
	if length, _ := body.Progress(); length < 0 && asksForPart(r, h) {
		wait := inFlight
		if got.isForOutage() {
			wait = endOfCopy
		}
		c.awaitBytes(body, math.MaxInt64, wait)
	}
	length, there := body.Progress()
	if length < 0 || isPackedForTransfer(r, h) {
		return needsOriginsCut(r, h, length) && c.passRange(got, body, timeout)
	}
	if there == length {
		return false
	}
	p := partOf(r, h, length)
	isSoon := p.isInOrder() && c.awaitBytes(body, p.lastStart(), inFlight)
	return !isSoon && c.passRange(got, body, timeout)
}

// refusesWholeBody reports whether a status may only be due to the missing range. The storage of a model hub answers 400
// for the whole of a huge file, and 403 if the range is a part of the URL's signature.
func refusesWholeBody(status int) bool {
	switch status {
	case http.StatusUnauthorized, http.StatusNotFound, http.StatusGone, http.StatusRequestTimeout, http.StatusTooManyRequests:
		return false
	}
	return status/100 == 4
}

// needsBytesOf reports whether the request's conditions leave a range of a response to be cut.
func (c *conn) needsBytesOf(h *head) bool {
	r := &c.request
	return r.has("Range") && h.Status == http.StatusOK && holds(r, h) && !unchanged(r, &h.Head)
}

// needsOriginsCut reports whether the node cannot cut a request's range at once from a body that it reads from its start.
func needsOriginsCut(r *request, h *head, length int64) bool {
	if isPackedForTransfer(r, h) { // the previews of links ask for the first bytes of a page, which is often all of it
		from, to, single := parseRange(r.get("Range"), max(length, 1))
		return length < 0 || !single || from > 0 || to < length
	}
	if length < 0 { // Content-Range needs the length
		return asksForPart(r, h)
	}
	p := partOf(r, h, length)
	return p.lastStart() > bodies.Tiny || !p.isInOrder()
}

const (
	// inFlight is how long a range waits for a download before the origin is asked, which takes about as long. The first
	// bytes follow a head closely, and download managers ask for several parts at once. If each of these
	// ranges passed, even a fast origin would send the body twice.
	inFlight = 100 * time.Millisecond
	// endOfCopy is the time that a copy of unknown length gets in an outage to come from another node. Only then can it be cut.
	endOfCopy = time.Second
)

// awaitBytes reports whether so many bytes of a download are there in time.
func (c *conn) awaitBytes(body *bodies.Reader, needed int64, timeout time.Duration) bool {
	c.server.batch.Yield()
	return body.Await(needed, timeout) >= needed
}

func (f *found) isForOutage() bool { return f.Details&registry.DetailSIE != 0 }

// passRange sends the request to the origin, and relays the answer if that is a range and begins in time. Otherwise
// it returns false, and the client can still have the result of the lookup. download is the body of that result, or nil.
func (c *conn) passRange(got *found, download *bodies.Reader, timeout time.Duration) bool {
	key, now := c.rangeKey(), c.setup.cache.Time()
	until := c.server.ranges.get(key).ignoredUntil
	if isIgnored := until != 0 && now < until; isIgnored || got.isForOutage() {
		return false
	}
	c.server.batch.Yield()
	allowed, release, err := c.hold()
	if err != nil {
		return false
	}
	defer release()
	ctx, cancel := context.WithCancel(allowed)
	defer cancel()
	timer := time.AfterFunc(timeout, cancel)
	resp, err := c.askForRange(ctx)
	inTime := timer.Stop()
	if err != nil {
		return false
	}
	defer resp.Body().Close()
	_, _, single := parseRange(c.request.get("Range"), math.MaxInt64)
	if resp.StatusCode == http.StatusOK && single && !c.request.has("If-Range") {
		c.server.ranges.update(key, func(n *rangeNote) { n.ignoredUntil = now + ignoredFor })
	}
	isCut := resp.StatusCode == http.StatusPartialContent || resp.StatusCode == http.StatusRequestedRangeNotSatisfiable
	if !isCut || !inTime {
		return false
	}
	if _, hasLength := lengthOfWhole(resp.Response().Header); hasLength && download != nil {
		download.ExpectEnd()
	}
	c.noteFutile(got)
	got.discard()
	c.countPass(reasonRequest, resp)
	c.relay(resp, bypassed(reasonRequest))
	return true
}

// askForRange sends the request to the origin, if need be by way of the parent. ctx bounds the whole exchange.
func (c *conn) askForRange(ctx context.Context) (*outbound.Reply, error) {
	if !c.isStranded() {
		return c.forward(ctx, c.passed())
	}
	asked, mayBeIndex := c.request.fields, !c.request.has("Range")
	if mayBeIndex {
		asked = c.relinking.withheld
	}
	command := mirror.Command{Task: mirror.TaskRange, Range: asked.Get("Range"), IfRange: asked.Get("If-Range")}
	asking, ticket := c.newTicket(ctx, append(slices.Clip(c.selectingFields(c.guest)), command.Field()))
	c.setup.cache.FetchRange(asking, registry.Key{Registry: c.setup.Name, Name: ticket.Name()})
	resp := ticket.Take()
	if resp == nil {
		return nil, errNoCut
	}
	if mayBeIndex && (c.setup.isIndex(c.request.target, resp.Header) || mirror.MediaType(resp.Header) == "multipart/byteranges") {
		resp.Body.Close()
		return nil, errNoCut
	}
	context.AfterFunc(ctx, func() { resp.Body.Close() })
	return outbound.ReplyOf(resp), nil
}

var errNoCut = errors.New("the parent has brought no range that the client may have")

// ignoredFor is how long the node asks for no range in addition to a fetch, once the origin has ignored one of that URL.
const ignoredFor = 10 * time.Minute

// noteFutile counts a lookup that was of no use to its range, unless it has only joined the same download as the last.
func (c *conn) noteFutile(got *found) {
	id := ""
	if got.err == nil {
		id = mirror.BodyOf(got.Record).ID
	}
	c.server.ranges.update(c.rangeKey(), func(n *rangeNote) {
		if id == "" || id != n.body {
			n.futile++
		}
		n.body = id
	})
}

// lengthOfWhole returns the length of the body of which a response has a part.
func lengthOfWhole(part http.Header) (length int64, ok bool) {
	_, total, _ := strings.Cut(part.Get("Content-Range"), "/")
	length, err := strconv.ParseInt(total, 10, 64)
	return length, err == nil
}

// The whole of a body is fetched once clients have read a prefetchShare-th of it in ranges that passed,
// or if it has at most alwaysPrefetched bytes. So a look at the end of a huge file costs the origin nothing more.
const prefetchShare, alwaysPrefetched = 8, 32 << 20

// prefetch has the whole body stored of which a response has a part, if that is possible and worth it.
func (c *conn) prefetch(part *http.Response) {
	size, hasLength := lengthOfWhole(part.Header)
	room := max(bodies.Short, c.setup.bodies.Largest(true))
	fits := hasLength && size <= min(room, cmp.Or(int64(c.setup.MaxBody), room))
	private := headers.ParseCacheControl(part.Header["Cache-Control"]).Private && c.setup.ContentOf(c.request.target) == mirror.ContentNone
	forOneClient := private || mirror.Shown(c.request.target) != c.request.target
	if !fits || forOneClient {
		return
	}
	resumes, isDue := strings.HasSuffix(c.request.get("Range"), "-"), false
	c.server.ranges.update(c.rangeKey(), func(n *rangeNote) {
		n.passed += max(part.ContentLength, 0)
		if n.copied == size { // an outage has a copy, so its renewal may at most double what the ranges cost
			isDue = n.passed >= size
		} else {
			isDue = resumes || size <= alwaysPrefetched || n.passed >= size/prefetchShare
		}
		if isDue {
			n.passed, n.futile = 0, min(n.futile, 1) // the origin gets another chance to confirm its body
		}
	})
	if isDue {
		c.fetchSoon()
	}
}

func (c *conn) fetchSoon() {
	got := c.lookUp(c.server.base, mirror.ToPrefetch)
	got.discard()
}

// isStranded reports whether the node is a leaf without a way to the origin.
func (c *conn) isStranded() bool { return c.setup.leaf && c.setup.Address == "" }
