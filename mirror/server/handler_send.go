package server

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/internal/netio/headers"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// A standing says how a response was got. A result has that of its worst input, and the age of its oldest.
type standing struct {
	outcome traffic.Outcome
	age     time.Duration
	answer  registry.Answer // without its record
	status  string          // for Cache-Status; "": that of answer
}

func standingOf(h *head, a *registry.Answer) standing {
	s := standing{outcome: outcomeOf(a), age: h.Age + max(a.Age, 0), answer: *a}
	s.answer.Record = nil
	return s
}

func worstOf(inputs []*input) (worst standing) {
	for _, in := range inputs {
		age := max(worst.age, in.age)
		if cmp.Or(cmp.Compare(in.outcome, worst.outcome), cmp.Compare(worst.answer.TTL, in.answer.TTL)) > 0 {
			worst = in.standing
		}
		worst.age = age
	}
	return worst
}

// These say in Cache-Status what has become of the handler.
const (
	handlerKept    = headers.HandlerStatus + "hit"
	handlerRan     = headers.HandlerStatus + "fwd=miss; stored"
	handlerNotKept = headers.HandlerStatus + "fwd=bypass; detail="
)

// handledBecause takes the result of [whyNotKept].
func handledBecause(why string) string {
	if why == "" {
		return handlerRan
	}
	return handlerNotKept + why
}

// sendKept answers with a kept result, or admits the request by it.
func (c *conn) sendKept(r *result, inputs []*input) error {
	if c.chain.handler.Kept(); r.verdict != nil {
		c.chain.admitBy(r.verdict, inputs, handlerKept)
		return nil
	}
	c.chain.inputs, c.chain.standing, c.chain.handled = inputs, worstOf(inputs), handlerKept
	c.chain.standing.age = max(c.chain.standing.age, r.age())
	return c.sendStored(r, inputs)
}

// sendStored sends a result as a hit is sent, with conditions and ranges.
func (c *conn) sendStored(r *result, inputs []*input) error {
	h, a := r.head, registry.Answer{Record: r.own, Hit: true}
	if !holds(&c.request, h) && c.request.reads() {
		return failedCondition()
	}
	if r.own == nil {
		from, passed := inputs[r.passes], &c.chain.room.passed
		if c.inner != nil { // the handler above keeps it
			passed = new(head)
		}
		*passed = *h
		passed.Body, passed.spillID, passed.file = from.head.Body, from.head.spillID, from.head.file
		h, a.Record = passed, from.record
	}
	return c.answerWith(h, &a)
}

func failedCondition() *refusal {
	return refuse(http.StatusPreconditionFailed, "If-Match or If-Unmodified-Since is false of the handler's response")
}

// sendStreamed sends a result whose body is still to come. from is the input that has it, or nil.
func (c *conn) sendStreamed(k *call, resp *http.Response, from *input) error {
	if c.request.reads() {
		if !holds(&c.request, headOfOwn(resp)) {
			return failedCondition()
		}
		if !k.fetchRange(&c.request, resp, from) {
			resp = narrowed(&c.request, resp)
		}
	}
	c.endless.Store(isEventStream(resp.Header))
	defer c.endless.Store(false)
	c.begin(resp.StatusCode)
	_ = resp.Header.Write(c) // a head in memory does not fail
	c.endResult(resp.Header["Date"] != nil)
	c.stream(resp.Body, resp.ContentLength)
	return nil
}

// fetchRange makes a whole response the part that the client wants, if the node cannot cut that at once.
func (k *call) fetchRange(r *request, resp *http.Response, from *input) bool {
	h := headOfOwn(resp)
	repeatable := from != nil && from.order.method == http.MethodGet && !isEventStream(resp.Header)
	applies := asksForPart(r, h) && !unchanged(r, &h.Head) && !isPackedForTransfer(r, h)
	if !repeatable || !applies || !needsOriginsCut(r, h, resp.ContentLength) {
		return false
	}
	o := *from.order
	o.set = append(slices.Clip(o.set), setField{Field: mirror.Field{Name: "Range", Value: strings.Clone(r.get("Range"))}})
	part, err := k.carryOut(k.ctx, &o, nil)
	if err != nil {
		return false
	}
	if part.Status != http.StatusPartialContent || !isSameVersion(part.Header, from.Header, resp.ContentLength) {
		part.Body.Close()
		return false
	}
	from.Body.Close()
	sent, stream, _ := part.Body.Take() // nobody else has it
	makePartial(resp, cmp.Or[io.Reader](stream, bytes.NewReader(sent)), part.Body.Length)
	if cut := part.Header["Content-Range"]; cut != nil {
		resp.Header["Content-Range"] = cut
	} else { // it has the boundary between several ranges
		resp.Header["Content-Type"] = part.Header["Content-Type"]
	}
	return true
}

// errNeedsRange says that a handler has passed on a refusal which may only be due to the missing range. It then runs again,
// and its fetches inherit the range. To send the origin's part in place of its result would skip what it does to content.
var errNeedsRange = errors.New("the origin may send the body only in ranges")

// mayLackRange reports whether a result with this status passes on such a refusal. from is the input that has its body, or nil.
func (c *conn) mayLackRange(status int, from *input) bool {
	isRanged := c.request.method == http.MethodGet && c.request.has("Range") && !asksForItems(&c.request)
	return isRanged && refusesWholeBody(status) && from != nil && from.order.inherits
}

// mayRunAgain reports whether a call has only read.
func mayRunAgain(made *web.Result, inputs []*input) bool {
	return made.Done == nil && !slices.ContainsFunc(inputs, func(in *input) bool { return in.order.method != http.MethodGet })
}

// takesPartForWhole reports whether a handler has made a whole response of a range.
func takesPartForWhole(status int, inputs []*input) bool {
	return status == http.StatusOK && slices.ContainsFunc(inputs, func(in *input) bool { return in.Status == http.StatusPartialContent })
}

// isSameVersion reports whether nothing in the header of a range contradicts that of a whole body, or its length, which may be -1.
func isSameVersion(part, whole http.Header, length int64) bool {
	total, hasTotal := lengthOfWhole(part)
	sameLength := !hasTotal || length < 0 || total == length
	return sameLength && part.Get("Etag") == whole.Get("Etag") && part.Get("Last-Modified") == whole.Get("Last-Modified")
}

// endResult counts the request, and ends the lines of its result.
func (c *conn) endResult(hasDate bool) {
	o := c.chain.outcome(c.status)
	if o == traffic.Pass {
		c.meter().countReason()
	}
	c.count(o)
	c.chain.describeResult(&c.responseHead, hasDate)
}

func (ch *chain) describeResult(h *responseHead, hasDate bool) {
	s, room := &ch.standing, ch.room
	if !hasDate {
		if now := time.Now(); now.Unix() != room.dateSecond {
			room.dateLine, room.dateSecond = appendLine(room.dateLine[:0], "Date", now.UTC().Format(http.TimeFormat)), now.Unix()
		}
		h.out = append(h.out, room.dateLine...)
	}
	if s.age >= time.Second || s.outcome > traffic.Local && s.outcome < traffic.Pass {
		h.number("Age", int64(s.age/time.Second))
	}
	h.out = append(h.out, "Cache-Status: "...)
	switch {
	case s.outcome == traffic.None:
	case s.status != "":
		h.out = append(append(h.out, s.status...), ", "...)
	case s.outcome > traffic.Denied && s.outcome < traffic.Pass:
		h.out = append(headers.AppendCacheStatus(h.out, &s.answer), ", "...)
	}
	h.out = append(append(h.out, ch.handled...), "\r\n"...)
}
