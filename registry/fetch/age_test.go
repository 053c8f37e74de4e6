package fetch_test

import (
	"errors"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/fetch"
)

func TestAnAnswerIsAsOldAsTheCachesInBetweenSay(t *testing.T) {
	const s = time.Second
	for headers, want := range map[string]struct {
		age, left      time.Duration // the answer took 2 s
		relayed, stale bool
	}{
		"":                                     {2 * s, 0, false, false},
		"Age: 0":                               {2 * s, 0, false, false},
		"Age: 40":                              {42 * s, 0, true, false},
		"Age: 40, 7":                           {42 * s, 0, true, false},
		"Age: soon":                            {2 * s, 0, true, true},
		"Age: 40|Cache-Control: max-age=60":    {42 * s, 18 * s, true, false},
		"Age: 40|Warning: 110 - \"stale\"":     {42 * s, 0, true, true},
		"Age: 40|Cache-Status: cdn; ttl=-1":    {42 * s, 0, true, true},
		`Cache-Status: cdn; key="a, b;ttl=-1"`: {2 * s, 0, false, false},

		"Age: 1|Cache-Status: edgecache; fwd=request; fwd-status=304":            {2 * s, 0, false, false},
		"Age: 9|Cache-Status: edgecache; fwd=miss; stored":                       {12 * s, s, true, false},
		"Age: 9|Cache-Status: edgecache; hit; ttl=-4; detail=negative":           {12 * s, 0, true, false},
		"Age: 0|Cache-Status: edgecache; fwd=miss; detail=peer":                  {3 * s, s, true, false},
		"Age: 9|Cache-Status: edgecache; hit; ttl=20, cdn; fwd=miss":             {12 * s, 20 * s, true, false},
		`Age: 0|Cache-Status: edgecache; hit; ttl=0; detail="peer, invalidated"`: {3 * s, 0, true, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			h := http.Header{}
			for line := range strings.SplitSeq(headers, "|") {
				name, value, _ := strings.Cut(line, ": ")
				h.Add(name, value)
			}
			e := fetch.EvidenceOf(h, time.Now().Add(-2*s))
			if e.Age() != want.age || max(time.Until(e.Until), 0) != want.left || e.Relayed != want.relayed || e.Stale != want.stale {
				t.Errorf("%s: %+v at %s; want %+v", headers, e, time.Now(), want)
			}
		})
	}
}

func TestTheCallerOfAnAdapterHearsTheAgeOfEveryKindOfAnswer(t *testing.T) {
	for _, status := range []int{200, 304, 404} {
		s := serve(t, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Age", "3600")
			w.WriteHeader(status)
		})
		ctx, meter := registry.MeterAge(t.Context())
		_, err := client(t, fetch.Options{Address: []string{s.URL}}).Get(ctx, fetch.Request{Path: "/", ETag: `"a"`})
		if e := meter.Read(); !e.Relayed || e.Age() < time.Hour {
			t.Errorf("status %d: %+v, %v; want an hour", status, e, err)
		}
	}
}

func TestA404ThatProvesNoAbsenceLeadsToTheNextAddress(t *testing.T) {
	missing := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/unknown" {
			w.Header().Set("Retry-After", "1")
			w.Header().Set("Content-Type", "application/problem+json")
		}
		w.WriteHeader(http.StatusNotFound)
	})
	second := serve(t, func(http.ResponseWriter, *http.Request) {})
	for _, r := range []fetch.Request{{Path: "/list", Exists: true}, {Path: "/unknown"}} {
		resp, err := get(t, client(t, fetch.Options{Address: []string{missing.URL}}), r)
		if up := upstream(t, resp, err); up.Status != http.StatusNotFound || errors.Is(err, registry.ErrNotFound) {
			t.Errorf("%s: %v; want a failure", r.Path, err)
		}
		if _, err := get(t, client(t, fetch.Options{Address: []string{missing.URL, second.URL}}), r); err != nil {
			t.Errorf("%s: %v; want the answer of the second address", r.Path, err)
		}
	}
}

func TestAPartialListHasWholeRecords(t *testing.T) {
	parent := serve(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Cache-Status", "edgecache; hit; ttl=5; detail=partial")
	})
	for name, want := range map[string]bool{"web": true, "": false} {
		ctx, meter := registry.MeterAge(t.Context())
		_, err := client(t, fetch.Options{Address: []string{parent.URL}}).Get(ctx, fetch.Request{Path: "/", Name: name})
		if e := meter.Read(); err != nil || !e.Stale || e.Partial != want {
			t.Errorf("name %q: %+v, %v; want stale, and partial: %t", name, e, err, want)
		}
	}
}
