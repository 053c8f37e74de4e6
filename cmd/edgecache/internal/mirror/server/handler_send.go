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

	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/internal/mirror/bodies"
	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/internal/netio/headers"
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

// sendKept answers with a kept result, or admits the request by it. Inputs that were only looked at are counted and released.
func (c *conn) sendKept(r *result, inputs []*input, looked bool) error {
	if looked {
		for _, in := range inputs {
			if in.conn != nil {
				in.conn.count(in.outcome)
			} else if in.order.bound != nil {
				c.room.asker.countBound(in.order, in, nil)
			}
		}
		recalled{inputs: inputs}.release()
	}
	if c.handler.Kept(); r.verdict != nil {
		c.admitBy(r.verdict, inputs, handlerKept)
		return nil
	}
	c.inputs, c.standing, c.handled = inputs, worstOf(inputs), handlerKept
	c.standing.age = max(c.standing.age, r.age())
	return c.sendStored(r, inputs)
}

// sendStored sends a result as a hit is sent, with conditions and ranges.
func (c *conn) sendStored(r *result, inputs []*input) error {
	h, a := r.head, registry.Answer{Record: r.own, Hit: true}
	if !holds(&c.request, h) && c.request.reads() {
		return failedCondition()
	}
	if r.own == nil {
		from, passed := inputs[r.passes], &c.room.passed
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
		if !c.fetchFarRange(k, resp, from) {
			resp = narrowed(&c.request, resp)
		}
	}
	c.endless.Store(isEventStream(resp.Header))
	defer c.endless.Store(false)
	c.begin(resp.StatusCode)
	_ = resp.Header.Write(c) // a head in memory does not fail
	c.describeResult(resp.Header["Date"] != nil)
	c.stream(resp.Body, resp.ContentLength)
	return nil
}

// fetchFarRange makes a whole response the part that the client wants, if that lies too far into the body to wait for it.
func (c *conn) fetchFarRange(k *call, resp *http.Response, from *input) bool {
	h := headOfOwn(resp)
	first, end, ranged := rangeOf(&c.request, h, resp.ContentLength)
	far, repeatable := ranged && first > bodies.Short && first < end, from != nil && from.order.method == http.MethodGet
	if !far || !repeatable || unchanged(&c.request, &h.Head) {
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

// describeResult counts the request, and ends the lines of its result.
func (c *conn) describeResult(hasDate bool) {
	s := &c.standing
	if !hasDate {
		if now := time.Now(); now.Unix() != c.dateSecond {
			c.dateLine, c.dateSecond = appendLine(c.dateLine[:0], "Date", now.UTC().Format(http.TimeFormat)), now.Unix()
		}
		c.out = append(c.out, c.dateLine...)
	}
	if s.age >= time.Second || s.outcome > traffic.Local && s.outcome < traffic.Pass {
		c.number("Age", int64(s.age/time.Second))
	}
	c.out = append(c.out, "Cache-Status: "...)
	switch c.countResult(); {
	case s.outcome == traffic.None:
	case s.status != "":
		c.out = append(append(c.out, s.status...), ", "...)
	case s.outcome > traffic.Denied && s.outcome < traffic.Pass:
		c.out = append(headers.AppendCacheStatus(c.out, &s.answer), ", "...)
	}
	c.out = append(append(c.out, c.handled...), "\r\n"...)
}
