package server_test

import (
	"compress/gzip"
	"io"
	"net/http"
	"strconv"
	"sync/atomic"
	"testing"
)

func TestTheStrangersDataGoesOnlyToThoseWhoHaveGotTheSame(t *testing.T) {
	for _, form := range []string{"plain", "gzip", "etag"} {
		var tokens atomic.Int32
		s := startSite(t, func(w http.ResponseWriter, r *http.Request) {
			body := map[string]string{"/1": "posts", "/2": "cart" + r.Header.Get("Cookie"), "/3": strconv.Itoa(int(tokens.Add(1)))}[r.URL.Path]
			if form == "etag" {
				w.Header().Set("Etag", strconv.Quote(body))
			}
			if form != "gzip" || isStrangers(r) {
				answers(body, "Content-Type: application/json", calledPrivate)(w, r)
				return
			}
			answers("", "Content-Type: application/json", calledPrivate, "Content-Encoding: gzip")(w, r)
			z := gzip.NewWriter(w)
			_, _ = io.WriteString(z, body)
			_ = z.Close()
		})
		for _, path := range []string{"/1", "/2", "/3"} {
			s.view("GET "+path, "Accept-Encoding: gzip")
			s.view("GET "+path, "Accept-Encoding: gzip", ann)
		}
		s.down.Store(true)
		s.expectBody("posts", "GET /1")
		s.expectBody("posts", "GET /1", "Cookie: user=bob")
		s.expectBody("cart", "GET /2")
		s.expect(503, "GET /2", ann)
		s.expect(503, "GET /3")
	}
}

func TestARedirectIsKeptForThoseWhoHaveGotTheSame(t *testing.T) {
	s := startSite(t, func(w http.ResponseWriter, r *http.Request) {
		to := "/en/"
		if r.URL.Path == "/2" && r.Header["Cookie"] != nil {
			to = "/dashboard"
		}
		w.Header().Set("Cache-Control", "private")
		http.Redirect(w, r, to, http.StatusFound)
	})
	for range 2 {
		for _, path := range []string{"/1", "/2"} {
			s.view("GET " + path)
			s.view("GET "+path, ann)
		}
	}
	s.down.Store(true)
	for _, r := range []reply{s.expect(302, "GET /1"), s.expect(302, "GET /1", ann), s.expect(302, "GET /2")} {
		if r.Header.Get("Location") != "/en/" || r.Header.Get("Cache-Control") != "no-store" {
			t.Error(r)
		}
	}
	s.expect(503, "GET /2", ann)
}

func TestNewSharedDataOutdatesTheCopyThatUsersGet(t *testing.T) {
	var deleted atomic.Bool
	s := startSite(t, func(w http.ResponseWriter, r *http.Request) {
		answers(map[bool]string{false: "the text", true: "deleted"}[deleted.Load()], "Content-Type: application/json", forAnHour)(w, r)
	})
	s.view("GET /1", ann)
	deleted.Store(true)
	s.view("GET /1")
	if s.view("GET /2"); s.visits("/2") > 0 {
		t.Error("shared data has caused a visit")
	}
	s.down.Store(true)
	s.expect(503, "GET /1", ann)
}
