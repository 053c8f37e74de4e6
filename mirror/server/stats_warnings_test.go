package server_test

import (
	"net/http"
	"strings"
	"testing"
)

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
