package upstream_test

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

func TestAResponseThatNobodyMayShareGoesToOneClient(t *testing.T) {
	hour := time.Hour
	r := newRig(t, func(o *mirror.Options) {
		o.Forward, o.Rules = []string{"X-Id"}, []mirror.Rule{{Path: "*", TTL: &hour}}
	})
	tags := "Surrogate-Key:"
	for i := range 129 {
		tags += fmt.Sprint(" ", i)
	}
	for _, c := range []struct {
		status int
		header string
		why    mirror.Reason
	}{
		{200, "Cache-Control: max-age=60, Private", mirror.ReasonPrivate},
		{200, `Cache-Control: private="X-User"`, mirror.ReasonPrivate},
		{200, `Cache-Control: a="b\", private`, mirror.ReasonPrivate},
		{200, "Cache-Control: max-age=60; private", mirror.ReasonPrivate},
		{200, "Cache-Control: private|CDN-Cache-Control: max-age=60", mirror.ReasonPrivate},
		{200, "CDN-Cache-Control: private", mirror.ReasonPrivate},
		{200, "CDN-Cache-Control: Private", mirror.ReasonPrivate},
		{200, "Set-Cookie: a=b|Cache-Control: public", mirror.ReasonPrivate},
		{200, "Set-Cookie: _cfuvid=a|Set-Cookie: a=b|Cache-Control: max-age=60", mirror.ReasonPrivate},
		{200, "Cache-Control: private|Connection: Cache-Control", mirror.ReasonPrivate},
		{404, "Cache-Control: no-store", mirror.ReasonPrivate},
		{200, "Vary: Accept|Vary: , *", mirror.ReasonVary},
		{200, "Content-Type: Text/Event-Stream; charset=utf-8", mirror.ReasonStream},
		{200, tags, mirror.ReasonSize},
		{401, "", mirror.ReasonStatus},
		{307, "Location: http://127.0.0.2/b", mirror.ReasonStatus},
		{206, "Cache-Control: max-age=60", mirror.ReasonStatus},
	} {
		r.answer(c.status, c.header, "mine")
		got := r.lookup("a#", "X-Id: 1", nil)
		if own := got.ownBody(); got.err != nil || got.head.Why != c.why || len(got.rec.Document) > 0 || own != fmt.Sprint(c.status, " mine") {
			t.Errorf("%d %.60s: the cache got %+v, %v and the client %s; want the reason %s", c.status, c.header, got.head, got.err, own, c.why)
		}
	}
}

func TestAResponseThatVariesByAHeaderWhichWasNotSentIsStored(t *testing.T) {
	r := newRig(t, func(o *mirror.Options) { o.Forward = []string{"X-Id"} })
	r.answer(404, "Vary: X-Id, Referer|Cache-Control: max-age=60", "no such thing")
	got := r.lookup("a#", "", nil)
	if got.head.Status != 404 || string(got.rec.Document) != "no such thing" || fmt.Sprint(got.head.Unkeyed) != "[Referer X-Id]" || got.own != nil {
		t.Errorf("got %+v", got.head)
	}
}

func TestAFailureReplacesNoCopy(t *testing.T) {
	r := newRig(t, nil)
	held := r.lookup("a#", "", nil).rec
	for _, status := range []int{408, 429, 500, 502, 503, 504, 522} {
		for header, have := range map[string]*registry.Record{"": nil, "Cache-Control: max-age=60": held, "Set-Cookie: a=b": held} {
			r.answer(status, header+"|Retry-After: 3600", "sorry")
			got := r.lookup("a#", "", have)
			e, ok := errors.AsType[*registry.UpstreamError](got.err)
			if own := got.ownBody(); !ok || e.Status != status || !e.NameOnly || e.RetryAfter != time.Minute || own != fmt.Sprint(status, " sorry") {
				t.Errorf("%d %s: the cache got %v, and the client %s", status, header, got.err, own)
			}
		}
	}
	r.answer(503, "Cache-Control: max-age=60", "sorry")
	if got := r.lookup("a#", "", nil); got.err != nil || got.rec.Wishes != (registry.Freshness{TTL: time.Minute}) {
		t.Errorf("a failure with a TTL, and no copy: %+v", got)
	}
}

func TestA304RenewsTheHeadersAndKeepsTheBody(t *testing.T) {
	r := newRig(t, nil)
	r.answer(200, `Etag: "1"|Cache-Control: max-age=9|Age: 5|X-Old: a|X-Both: a|Content-Encoding: gzip|Surrogate-Key: a`, "body")
	held := r.lookup("a#", "", nil).rec
	r.answer(304, `Etag: "2"|Cache-Control: max-age=60|X-Both: b|Content-Encoding: br`, "")
	got := r.lookup("a#", "", held)
	h := got.head.Header()
	if r.last().Header.Get("If-None-Match") != `"1"` || got.head.Status != 200 || string(got.rec.Document) != "body" || got.rec.Wishes.TTL != time.Minute ||
		got.head.Age != 0 || h.Get("X-Old")+h.Get("X-Both")+got.head.ETag != `ab"1"` || !got.head.Gzip || len(got.rec.Tags) != 1 {
		t.Errorf("got %+v with %+v", got.head, got.rec.Wishes)
	}

	r.answer(304, "Set-Cookie: a=b", "")
	got = r.lookup("a#", "", held)
	if own := got.ownBody(); got.head.Why != mirror.ReasonPrivate || own != "200 body" || got.own.Header.Get("Set-Cookie") != "a=b" {
		t.Errorf("after a 304 with a cookie the cache got %+v, and the client %s", got.head, own)
	}
}

func TestTheCopyOfAnotherVariantIsNotRevalidated(t *testing.T) {
	r := newRig(t, func(o *mirror.Options) { o.Forward = []string{"X-Id"} })
	r.answer(200, `Etag: "1"|Vary: X-Id`, "for the first client")
	held := r.lookup("a#", "", nil).rec
	r.answer(304, "", "")
	if got := r.lookup("a#", "X-Id: 1", held); !strings.Contains(fmt.Sprint(got.err), "without conditions") {
		t.Errorf("the cache got %+v, %v", got.head, got.err)
	}
}

func TestA304GivesNoClientTheBodyOfAnotherVariant(t *testing.T) {
	r := newRig(t, func(o *mirror.Options) { o.Forward = []string{"X-Id"} })
	for _, c := range []struct {
		asked, said, askedAgain, saidAgain string
		why                                mirror.Reason
	}{
		{"X-Id: 1", `Etag: "1"`, "", "Vary: X-Id", mirror.ReasonVary},
		{"", `Etag: "1"|Vary: X-Id`, "", "Vary: X-Id|Cache-Control: max-age=60", ""},
	} {
		r.answer(200, c.said, "for the first client")
		held := r.lookup("a#", c.asked, nil).rec
		r.answer(304, c.saidAgain, "")
		if got := r.lookup("a#", c.askedAgain, held); got.head.Why != c.why || got.own != nil {
			t.Errorf("%q: the cache got %+v, and the client %s", c, got.head, got.ownBody())
		}
	}
}

func TestOnlyAConditionThatCanTellAChangeIsSent(t *testing.T) {
	r := newRig(t, nil)
	const date = "Sun, 06 Nov 1994 08:49:37 GMT"
	record := func(status int, header string) *registry.Record {
		return r.options.NewRecord("a#", status, headerOf(header), nil, 0)
	}
	fetched := func(header string) *registry.Record {
		r.answer(200, header, "")
		return r.lookup("a#", "", nil).rec
	}
	const settled = "Last-Modified: " + date + "|Date: Sun, 06 Nov 1994 08:49:38 GMT"
	older, sameSecond := fetched(settled), fetched("Last-Modified: "+date+"|Date: "+date)
	foreign := mirror.Options{Address: "http://127.0.0.1:1"}.WithDefaults()
	r.answer(304, "", "")
	for what, c := range map[string]struct {
		have *registry.Record
		want string
	}{
		"an older date":                {older, date},
		"the second of Date":           {sameSecond, ""},
		"a date under other settings":  {record(200, settled), ""},
		"an ETag under other settings": {record(200, `Etag: "1"`), `"1"`},
		"a 404":                        {record(404, `Etag: "1"`), ""},
		"a marker":                     {mirror.HitForPass("a#", mirror.ReasonSize), ""},
		"another origin":               {foreign.NewRecord("a#", 200, headerOf(`Etag: "1"`), nil, 0), ""},
	} {
		got := r.lookup("a#", "", c.have)
		_, failed := errors.AsType[*registry.UpstreamError](got.err)
		if h := r.last().Header; h.Get("If-Modified-Since")+h.Get("If-None-Match") != c.want || failed != (c.want == "") {
			t.Errorf("with %s the origin saw %v, and its 304 gave %v", what, h, got.err)
		}
	}
}

func TestAResponseWithoutATTLIsWrittenOnlyIfItSaysSomethingNew(t *testing.T) {
	r := newRig(t, nil)
	r.answer(200, "Date: Sun, 06 Nov 1994 08:49:37 GMT|X-Request-Id: 1", "a")
	held := r.lookup("a#", "", nil).rec
	for _, c := range []struct {
		status       int
		header, body string
		same         bool
	}{
		{200, "X-Request-Id: 2|X-Ratelimit-Remaining: 7", "a", true},
		{200, "", "b", false},
		{404, "", "a", false},
		{200, "Link: <b>; rel=next", "a", false},
		{200, "Expires: " + time.Now().Add(time.Hour).UTC().Format(http.TimeFormat), "a", false},
	} {
		r.answer(c.status, c.header, c.body)
		if got := r.lookup("a#", "", held); errors.Is(got.err, registry.ErrNotModified) != c.same || (got.rec == nil) != c.same {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
}

func TestErrorsHaveNoTargetNoSecretAndNoPartOfAResponse(t *testing.T) {
	r := newRig(t, separate)
	for _, raw := range []string{
		"", "hunter2\r\n\r\n", "HTTP/1.1 hunter2\r\n\r\n", "HTTP/1.1 200 OK\r\nhunter2\r\n\r\n", "HTTP/1.1 200 OK\r\n hunter2: a\r\n\r\n",
		"HTTP/1.1 200 OK\r\nSet-Cookie: hunter2\x00\r\n\r\n", "HTTP/1.1 200 OK\r\nContent-Length: hunter2\r\n\r\n",
		"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n0\r\nhunter2\r\n\r\n", "HTTP/1.1 503 hunter2\r\nContent-Length: 7\r\nConnection: close\r\n\r\nhunter2",
		"HTTP/1.1 101 hunter2\r\nUpgrade: a\r\nConnection: Upgrade\r\n\r\n",
	} {
		r.answerRaw(raw)
		if err := r.lookup("hunter2?hunter2"+privateName, "Authorization: hunter2", nil).err; err == nil || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%q: %v", raw, err)
		}
		resp, err := r.Send(t.Context(), mirror.Passed{Method: "GET", Target: "/hunter2?hunter2"})
		if err == nil {
			_, err = io.ReadAll(resp.Body)
			resp.Body.Close()
		}
		if err != nil && strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%q, passed: %v", raw, err)
		}
	}
}
