package server_test

import (
	"net/http"
	"strings"
	"testing"
)

func TestTheStatusNamesASharedPageThatAVisitorWasRefused(t *testing.T) {
	s := startSite(t, func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasPrefix(r.Header.Get("X-Forwarded-For"), "10.") {
			w.WriteHeader(http.StatusForbidden)
		}
		answers("salaries", aPage)(w, r)
	}, behindProxy)
	s.expect(403, "GET /never-shared", "X-Forwarded-For: 203.0.113.9")
	s.expect(200, "GET /internal?q=1", "X-Forwarded-For: 10.0.0.1")
	if list := s.Warnings(); list != nil {
		t.Errorf("too early: %q", list)
	}
	s.expect(403, "GET /internal?q=1", "X-Forwarded-For: 203.0.113.9")
	if list := s.Warnings(); len(list) != 1 || !strings.HasPrefix(list[0], "/internal was shared") {
		t.Errorf("got %q", list)
	}
}

func TestTheStatusWarnsIfTheStrangerGetsOtherPages(t *testing.T) {
	for strangers, warns := range map[int]bool{900: false, 500: true} {
		s := startSite(t, func(w http.ResponseWriter, r *http.Request) {
			answers(strings.Repeat("x", map[bool]int{false: 1000, true: strangers}[isStrangers(r)]), aPage, calledPrivate)(w, r)
		})
		for _, path := range []string{"/1", "/2", "/3"} {
			s.view("GET " + path)
		}
		if list := s.Warnings(); (len(list) == 1 && strings.Contains(list[0], "3 pages")) != warns {
			t.Errorf("with %d bytes: %q", strangers, list)
		}
	}
}
