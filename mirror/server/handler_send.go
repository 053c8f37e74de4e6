package server

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/internal/netio/headers"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/bodies"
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
		if !k.fetchFarRange(&c.request, resp, from) {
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

// fetchFarRange makes a whole response the part that the client wants, if that lies too far into the body to wait for it.
func (k *call) fetchFarRange(r *request, resp *http.Response, from *input) bool {
	h := headOfOwn(resp)
	first, end, ranged := rangeOf(r, h, resp.ContentLength)
	far, repeatable := ranged && first > bodies.Short && first < end, from != nil && from.order.method == http.MethodGet
	if !far || !repeatable || unchanged(r, &h.Head) {
		return false
	}
	version := headOfOwn(&http.Response{Header: from.Header})
	o, span := *from.order, fmt.Sprintf("%d-%d", first, end-1)
	o.set = append(slices.Clip(o.set), setField{Field: mirror.Field{Name: "Range", Value: "bytes=" + span}})
	part, err := k.carryOut(k.ctx, &o, nil)
	if err != nil {
		return false
	}
	want := fmt.Sprintf("bytes %s/%d", span, resp.ContentLength)
	sameVersion := part.Header.Get("Etag") == version.ETag && part.Header.Get("Last-Modified") == version.lastModified
	if !sameVersion || part.Header.Get("Content-Range") != want {
		part.Body.Close()
		return false
	}
	from.Body.Close()
	sent, stream, _ := part.Body.Take() // nobody else has it
	resp.StatusCode, resp.ContentLength, resp.Body = http.StatusPartialContent, end-first, io.NopCloser(cmp.Or[io.Reader](stream, bytes.NewReader(sent)))
	maps.DeleteFunc(resp.Header, func(name string, _ []string) bool { return isChecksum(name) })
	resp.Header.Set("Content-Range", want)
	return true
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
