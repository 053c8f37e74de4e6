package main

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"testing"

	"github.com/valyala/fasthttp"
)

func TestEachPackedPageIsWholeAndHasBytesOfItsOwn(t *testing.T) {
	one, other := originBody(pagePaths, crawlName(1)), originBody(pagePaths, crawlName(2))
	page, err := fasthttp.AppendGunzipBytes(nil, one)
	if err != nil || bytes.Equal(one, other) || (len(one)+500)/1000 != 30 || (len(page)+5000)/10_000 != 13 {
		t.Errorf("%d bytes packed to %d, %v; want 130 KB packed to 30, and two pages that differ", len(page), len(one), err)
	}
}

func TestASiteHandsOutNoNameTwice(t *testing.T) {
	var s siteNames
	names := slices.Concat([]int{s.successive(mostInOrder - 1)}, s.scattered(500), []int{s.successive(1)}, s.scattered(500))
	slices.Sort(names)
	if names = slices.Compact(names); len(names) != 1002 || names[1] != mostInOrder-1 {
		t.Errorf("%d different names, which begin with %v; want 1002, and only two below %d", len(names), names[:3], mostInOrder)
	}
}

func TestAServerThatStoresNothingOrSharesAUsersPageIsRefused(t *testing.T) {
	o := new(quickOrigin)
	serving := func(asks int64) *entrant {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			o.calls.Add(asks)
			_, _ = w.Write(originBody(path.Split(r.URL.Path))) // the reader notices what is missing
		}))
		t.Cleanup(server.Close)
		return &entrant{name: "a", front: front{base: server.URL, origin: o}, client: server.Client()}
	}
	for asks, want := range []string{"a: a user got the page of a visitor", "a: 4 of 4 pages were not stored"} {
		e := serving(int64(asks))
		_, paths, err := (&site{entrants: []*entrant{e}}).storePages(t.Context(), sitePath, 4)
		if err == nil || err.Error() != want {
			t.Errorf("error = %v, want %q", err, want)
		}
		if kept, err := e.keeps(t.Context(), paths); kept != float64(1-asks) || (err != nil) != (kept == 0) {
			t.Errorf("with %d calls for an answer, it keeps %v, %v", asks, kept, err)
		}
	}
}

func TestAnotherBuildIsAPeerOnlyInThePlaceOfThePeers(t *testing.T) {
	other := &entrant{name: otherBuildName}
	sides := []*entrant{{}, {}, {name: "nginx"}, other}
	values := map[*entrant]float64{sides[ourSide]: 4, sides[firstPeer]: 8, other: 2}
	for beside, want := range map[bool]float64{true: 2, false: 0.5} {
		other.beside = beside
		if r := compareSides(sides, values, "µs"); r.value != want || r.factor != 0.5 {
			t.Errorf("beside the peers: %t; value %v and factor %v, want %v and 0.5", beside, r.value, r.factor, want)
		}
	}
}
