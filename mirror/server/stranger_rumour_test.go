package server_test

import (
	"fmt"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// startEnding starts a site that answers each write with a status. Once ended is set, a read gets another.
func startEnding(t *testing.T, says string, written, read int, changes ...func(*config)) (_ *site, ended *atomic.Bool) {
	ended = new(atomic.Bool)
	return startSite(t, func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Method != http.MethodGet:
			w.WriteHeader(written)
		case ended.Load() && read == http.StatusOK:
			answers("no entry", aPage, says)(w, r)
		case ended.Load():
			w.WriteHeader(read)
		default:
			answers("the text", aPage, says)(w, r)
		}
	}, changes...), ended
}

func takesPurges(c *config) { c.mirror.PurgeFrom = []string{"127.0.0.1"} }

func TestAPageThatAWriteOrAPurgeHasEndedDoesNotReturn(t *testing.T) {
	for _, says := range []string{calledPrivate, forAnHour} {
		for _, c := range []struct {
			request string
			written int
		}{{"DELETE /a", 200}, {"DELETE /a", 303}, {"POST /a", 303}, {"PURGE /a", 200}} {
			for _, read := range []int{404, 403, 200} {
				s, ended := startEnding(t, says, c.written, read, takesPurges)
				s.view("GET /a")
				ended.Store(true)
				s.view(c.request)
				s.down.Store(true)
				testkit.Until(t, fmt.Sprintf("%s, %+v, then %d ends the copies", says, c, read), func() bool { // other variants go in the background
					return s.ask("GET /a").body != "the text" && s.ask("GET /a", ann).body != "the text"
				})
			}
		}
	}
}

func TestAWriteOrAPurgeLeavesAPageThatIsStillThere(t *testing.T) {
	for _, says := range []string{calledPrivate, forAnHour} {
		for _, method := range []string{"DELETE", "POST", "PURGE"} {
			s, _ := startEnding(t, says, 200, 404, takesPurges)
			s.view("GET /a")
			s.view(method + " /a")
			s.view(method + " /0")
			if s.down.Store(true); s.visits("/0") > 0 {
				t.Errorf("%s has had a page without a copy fetched", method)
			}
			s.expectBody("the text", "GET /a")
		}
	}
}

func TestADeletionThatCannotBeCheckedErasesItsPage(t *testing.T) {
	for name, c := range map[string]struct {
		read, written int
		strict        bool
	}{"the origin fails": {503, 200, false}, "it deletes later": {200, 202, false}, "there is no stranger": {200, 200, true}} {
		s, ended := startEnding(t, forAnHour+", stale-if-error=3600", c.written, c.read, func(to *config) { to.mirror.Strict = c.strict })
		s.expect(200, "GET /a")
		ended.Store(c.read != 200)
		s.expect(c.written, "DELETE /a")
		s.down.Store(true)
		if r := s.ask("GET /a"); r.StatusCode != 503 {
			t.Errorf("%s: %s", name, r)
		}
	}
}

func TestAPurgeFindsOtherHostsAndLanguages(t *testing.T) {
	for _, c := range []struct{ says, host string }{{calledPrivate, "127.0.0.1"}, {"Vary: Accept-Language", "localhost"}} {
		var ended atomic.Bool
		s := startSite(t, func(w http.ResponseWriter, r *http.Request) {
			if ended.Load() {
				w.WriteHeader(http.StatusNotFound)
			}
			answers("the text", aPage, forAnHour, c.says)(w, r)
		}, takesPurges)
		s.view("GET /a", "Accept-Language: de")
		ended.Store(true)
		s.dial().send("PURGE /a HTTP/1.1\r\nHost: " + c.host + "\r\n\r\n").reply("PURGE")
		s.view("GET /b")
		s.down.Store(true)
		testkit.Until(t, fmt.Sprint(c, " ends the copy"), func() bool { return s.ask("GET /a", "Accept-Language: de").StatusCode != 200 })
	}
}

func TestARefusalJustAfterAnotherIsChecked(t *testing.T) {
	var locked atomic.Bool
	s := startSite(t, func(w http.ResponseWriter, r *http.Request) {
		if locked.Load() || r.Header.Get("Cookie") == "user=mal" {
			w.WriteHeader(http.StatusForbidden)
		}
		answers("the text", aPage, calledPrivate)(w, r)
	})
	s.view("GET /a", ann)
	s.expect(403, "GET /a", "Cookie: user=mal")
	testkit.Until(t, "the first check", func() bool { return s.visits("/a") == 2 })
	locked.Store(true)
	s.view("GET /a", ann)
	s.down.Store(true)
	s.expect(503, "GET /a")
}

func TestAFormOutdatesItsPathWithAnyQuery(t *testing.T) {
	s, _ := startEnding(t, forAnHour, 200, 404)
	outdated := map[string]bool{"/a": true, "/a?_rsc=1": true, "/ab": false}
	for _, form := range []string{"POST /a", "POST /a?do=save"} {
		for target := range outdated {
			s.expect(200, "GET "+target)
		}
		s.expect(200, form)
		for target, want := range outdated {
			if r := s.expect(200, "GET "+target); r.hit() == want {
				t.Errorf("after %s, %s gives %s", form, target, r)
			}
		}
	}
}

func TestNoRefusalHasAURLWithoutAPublicCopyRepeated(t *testing.T) {
	for _, c := range []struct {
		who    string
		status int
	}{{"Dnt: 1", 403}, {"Dnt: 1", 410}, {ann, 404}} {
		s, ended := startEnding(t, "X-Says: nothing", 200, c.status)
		s.view("GET /mailed")
		ended.Store(true)
		s.view("GET /mailed", c.who)
		if calls := slices.DeleteFunc(s.calls(), func(r *http.Request) bool { return r.RequestURI != "/mailed" }); len(calls) != 2 {
			t.Errorf("%+v: %d calls for two views", c, len(calls))
		}
	}
}
