//go:build linux

package jobs_test

import (
	"cmp"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// sentBodies finds the bodies that a cache has fetched again in a later round, although they have a validator.
type sentBodies struct {
	round, repeated int
	firstRound      map[string]int // by request and validator
}

func (o *origin) beginRound() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.sent.round++
}

func (o *origin) repeatedBodies() int {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.sent.repeated
}

// noteBody leaves out what a site's node does not store: the answers to visitors with cookies, and private ones.
func (o *origin) noteBody(r *http.Request, h http.Header) {
	validator, says := cmp.Or(h.Get("Etag"), h.Get("Last-Modified")), h.Get("Cache-Control")
	isPersonal := r.Header.Get("Cookie")+h.Get("Set-Cookie") != "" || strings.Contains(says, "private") || strings.Contains(says, "no-store")
	if r.Method != http.MethodGet || validator == "" || o.job.profile == "site" && (isPersonal || isStranger(r)) {
		return
	}
	if validator == h.Get("Date") { // that date would hide another change within its second
		return
	}
	key := fmt.Sprintln(r.URL, r.Header["Accept"], r.Header["Accept-Encoding"], r.Header["Authorization"], validator)
	o.mu.Lock()
	defer o.mu.Unlock()
	if first, sent := o.sent.firstRound[key]; !sent {
		o.sent.firstRound[key] = o.sent.round
	} else if first < o.sent.round {
		o.sent.repeated++
	}
}

// A bodyWatcher tells the origin of each whole body that it sends.
type bodyWatcher struct {
	http.ResponseWriter
	origin  *origin
	request *http.Request
}

func (w *bodyWatcher) WriteHeader(status int) {
	if status == http.StatusOK {
		w.origin.noteBody(w.request, w.Header())
	}
	w.ResponseWriter.WriteHeader(status)
}

// Unwrap lets a reverse proxy flush.
func (w *bodyWatcher) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func TestOnlyABodyOfAnEarlierRoundCountsAsRepeated(t *testing.T) {
	o := startOrigin(t, job{})
	o.put(o.url+"/file", "", "text")
	expect := func(etag string, want int) {
		t.Helper()
		req := httptest.NewRequest(http.MethodGet, o.url+"/file", nil)
		req.Header.Set("If-None-Match", etag)
		o.front(http.HandlerFunc(o.serveFiles)).ServeHTTP(httptest.NewRecorder(), req)
		if got := o.repeatedBodies(); got != want {
			t.Errorf("with If-None-Match %q, %d bodies count as repeated, want %d", etag, got, want)
		}
	}
	expect("", 0)
	expect("", 0)
	o.beginRound()
	expect(`"`+digest("text")+`"`, 0)
	expect("", 1)
}
