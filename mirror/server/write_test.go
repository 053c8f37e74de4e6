package server_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// obedient answers a write as its headers say, and tags a read with its path.
func obedient(w http.ResponseWriter, r *http.Request) {
	if r.Method == http.MethodGet {
		answers("hello", forAnHour, "Surrogate-Key: all key"+r.URL.Path)(w, r)
		return
	}
	status, err := strconv.Atoi(r.Header.Get("X-Status"))
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	w.Header()["Location"], w.Header()["Content-Location"] = r.Header["X-Location"], r.Header["X-Content-Location"]
	w.WriteHeader(status)
}

// outdated returns the targets whose entries are not fresh, and fetches these again.
func (n *node) outdated() string {
	var old []string
	for _, target := range []string{"/a", "/a?b", "/ab", "/b", "/c", "/list/1", "/list/2"} {
		if json, html := n.expect(200, "GET "+target, "Accept: application/json"), n.expect(200, "GET "+target, "Accept: text/html"); json.hit() != html.hit() {
			n.t.Errorf("the variants of %s differ: %s, %s", target, json, html)
		} else if !json.hit() {
			old = append(old, target)
		}
	}
	return strings.Join(old, " ")
}

func TestAWriteInvalidatesWhatItMayHaveChanged(t *testing.T) {
	n := start(t, obedient, func(c *config) {
		c.mirror.Rules = []mirror.Rule{{Path: "/b", Invalidate: []string{"/list/"}}, {Path: "/c", Invalidate: []string{"none"}}}
	})
	n.outdated()
	for _, row := range []struct {
		request, headers string
		status           int
		want             string
	}{
		{"PUT /a", "X-Status: 204", 204, "/a"}, {"DELETE /b", "X-Status: 200", 200, "/b /list/1 /list/2"}, {"PUT /c", "X-Status: 200", 200, ""},
		{"POST /new", "X-Status: 303|X-Location: http://localhost/c|X-Content-Location: a?b", 303, "/a?b /c"},
		{"PUT /a", "X-Status: 409", 409, ""}, {"PUT /a", "X-Status: 504", 504, "/a"}, {"PATCH /a", "X-Status: none", 502, "/a"}, {"OPTIONS /a", "X-Status: 200", 200, ""},
	} {
		before := len(n.calls())
		n.expect(row.status, row.request, strings.Split(row.headers, "|")...)
		if calls, got := len(n.calls())-before, n.outdated(); got != row.want || calls != 1 {
			t.Errorf("%s, %s: %d calls, and %q is outdated, want %q", row.request, row.headers, calls, got, row.want)
		}
	}
	if all := fmt.Sprint(n.audits()); strings.Contains(all, "?b") {
		t.Errorf("the audit log has a parameter: %s", all)
	}
	if e := n.audits()[0]; e.What != "write" || e.Request != "PUT /a" || e.Status != 204 || e.ID == "" || e.Selectors[0].Prefix != "[not shown]" {
		t.Errorf("%+v", e)
	}
}

func TestTargetsThatTheOriginCannotTellApartAreOneURL(t *testing.T) {
	n := start(t, obedient)
	n.expect(200, "GET /a|b")
	if !n.expect(200, "GET /a%7Cb").hit() {
		t.Error("each spelling has an entry")
	}
	n.expect(204, "PUT /a%7Cb", "X-Status: 204")
	if n.expect(200, "GET /a|b").hit() {
		t.Error("the write has missed the other spelling")
	}
}

func TestAPurgeThatAFencedMemberLacksIsNotCalledDone(t *testing.T) {
	n := start(t, obedient, withTokens, func(c *config) {
		c.await = func(context.Context) (registry.Confirmation, error) {
			return registry.Confirmation{Fenced: []string{"dead"}}, nil
		}
	})
	n.expect(202, "PURGE /a", bearer("purger"))
}

func TestAWriteThatIsAnsweredBeforeItsEndInvalidatesAgain(t *testing.T) {
	n := start(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			obedient(w, r)
			return
		}
		early := http.NewResponseController(w)
		if err := errors.Join(early.EnableFullDuplex(), early.Flush()); err != nil {
			t.Error(err)
		}
		_, _ = io.Copy(io.Discard, r.Body)
	})
	c := n.dial().send(head("PUT /a", "Transfer-Encoding: chunked") + "1\r\na\r\n")
	resp := c.begin("PUT")
	n.expect(200, "GET /a")
	c.send("0\r\n\r\n")
	must(io.ReadAll(resp.Body))
	if !c.ended() || n.expect(200, "GET /a").hit() {
		t.Error("what was read during the write is still fresh")
	}
}

func TestAWriteWaitsForAllNodesButDoesNotFailForADeadOne(t *testing.T) {
	waiting, late := make(chan struct{}, 2), make(chan struct{})
	n := start(t, obedient, withTokens, func(c *config) {
		c.await = func(context.Context) (registry.Confirmation, error) {
			waiting <- struct{}{}
			<-late
			return registry.Confirmation{}, context.DeadlineExceeded
		}
	})
	c := n.dial().send(head("PUT /a", "X-Status: 201"))
	<-waiting
	if s := n.Stats(); s.Requests["write"] != 0 {
		t.Errorf("answered before the other nodes: %+v", s)
	}
	close(late)
	if r := c.reply("PUT"); r.StatusCode != 201 {
		t.Error(r)
	}
	n.expect(202, "PURGE /a", bearer("purger"))
}

func TestAWriteInvalidatesAlsoAfterItsClientHasLostTheRight(t *testing.T) {
	left := make(chan struct{})
	n := start(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut {
			<-left
		}
		obedient(w, r)
	}, withOwnCredential(t))
	c := n.dial().send(head("PUT /a", "X-Status: 200", bearer("writer")))
	testkit.Until(t, "the write has come", func() bool { return len(n.calls()) == 1 })
	c.Close()
	n.config.http.Tokens = n.config.http.Tokens[:1] // the same context ends as for a client that leaves, and at once
	if err := n.ports.SetLive(n.config.http, adminOptions()); err != nil {
		t.Error(err)
	}
	n.expect(200, "GET /a", bearer("reader"))
	close(left)
	testkit.Until(t, "the write has ended", func() bool { return len(n.audits()) == 1 })
	if r := n.expect(200, "GET /a", bearer("reader")); r.hit() || n.audits()[0].Status != 200 {
		t.Errorf("%s, %+v", r, n.audits())
	}
}

func TestPurgeSelectsAURLAPrefixOrSurrogateKeys(t *testing.T) {
	n := start(t, obedient, withTokens)
	n.outdated()
	for _, row := range []struct {
		status                int
		request, header, want string
	}{
		{200, "PURGE /a", "User-Agent: a", "/a"}, {200, "PURGE /a*", "User-Agent: a", "/a /a?b /ab"}, {200, "PURGE /*", "User-Agent: a", "/a /a?b /ab /b /c /list/1 /list/2"},
		{200, "PURGE /a", "Surrogate-Key: key/b key/list/2", "/b /list/2"}, {400, "PURGE /a", "Surrogate-Key:", ""},
		{400, "PURGE /" + strings.Repeat("a", 600), "User-Agent: a", ""},
	} {
		n.expect(row.status, row.request, row.header, bearer("purger"))
		if got := n.outdated(); got != row.want {
			t.Errorf("%.20s, %s: %q is outdated, want %q", row.request, row.header, got, row.want)
		}
	}
	n.expect(401, "PURGE /a")
	n.expect(403, "PURGE /a", bearer("writer"))
	n.expect(403, "PURGE /a", bearer("elsewhere"))
	if got := n.outdated(); got != "" || slices.ContainsFunc(n.calls(), func(r *http.Request) bool { return r.Method != http.MethodGet }) {
		t.Errorf("%q is outdated, or the origin got a purge", got)
	}
	all := n.audits()
	if first, last := all[0], all[len(all)-1]; len(all) != 9 || first.What != "invalidate" || first.Who != "purger" || first.Mode != "hard" ||
		first.Via != "mirror" || last.Who != "elsewhere" || last.Status != 403 || last.ID != "" {
		t.Errorf("%+v", all)
	}
	start(t, obedient).expect(401, "PURGE /a")
}

func TestATokenOfTheAdminPortPurgesAndDoesNothingElse(t *testing.T) {
	withAdmin := func(c *config) { c.admin = []httpd.Token{token("operator", "admin"), token("watcher", "read")} }
	n := start(t, obedient, withAdmin)
	n.outdated()
	n.expect(401, "PURGE /b")
	n.expect(403, "PURGE /b", bearer("watcher"))
	n.expect(200, "PURGE /a", bearer("operator"))
	if got := n.outdated(); got != "/a" {
		t.Errorf("%q is outdated", got)
	}
	guarded := start(t, obedient, withAdmin, withOwnCredential(t))
	guarded.expect(200, "PURGE /a", bearer("operator"))
	guarded.expect(403, "PURGE /a", bearer("reader"))
	guarded.expect(401, "GET /a", bearer("operator"))
}

func TestAReadOfWebDAVInvalidatesNothing(t *testing.T) {
	n := start(t, answers("a", forAnHour))
	for method, keeps := range map[string]bool{"PROPFIND": true, "REPORT": true, "SEARCH": true, "PROPPATCH": false} {
		n.expect(200, "GET /a")
		n.expect(200, method+" /a")
		if r := n.expect(200, "GET /a"); r.hit() != keeps {
			t.Errorf("after %s: %s", method, r)
		}
	}
}

func TestAWriteToAPathThatPassesInvalidatesOnlyWhatItsRuleOrItsAnswerNames(t *testing.T) {
	for _, website := range []bool{false, true} {
		var waits atomic.Int32
		n := start(t, obedient, func(c *config) {
			c.mirror.Website = website
			c.mirror.Rules = []mirror.Rule{{Path: "/cart/order", Pass: true, Invalidate: []string{"/list/"}}, {Path: "/cart/*", Pass: true}}
			c.await = func(context.Context) (registry.Confirmation, error) {
				waits.Add(1)
				return registry.Confirmation{}, nil
			}
		})
		n.outdated()
		for _, row := range []struct {
			request, headers string
			status           int
			want             string
			waits            int32
		}{
			{"POST /cart/add?item=1", "X-Status: 200", 200, "", 0},
			{"DELETE /cart/1", "X-Status: 204", 204, "", 0},
			{"POST /cart/add", "X-Status: 303|X-Location: /cart/show", 303, "", 0},
			{"POST /cart/add", "X-Status: 504", 504, "", 0},
			{"POST /cart/add", "X-Status: 303|X-Location: /c", 303, "/c", 1},
			{"POST /cart/order", "X-Status: 200", 200, "/list/1 /list/2", 1},
		} {
			audited := len(n.audits())
			n.expect(row.status, row.request, strings.Split(row.headers, "|")...)
			if waited, got := waits.Swap(0), n.outdated(); got != row.want || waited != row.waits {
				t.Errorf("%s, %s: %d waits for members, and %q is outdated, want %d and %q", row.request, row.headers, waited, got, row.waits, row.want)
			}
			if len(n.audits()) != audited+1 {
				t.Errorf("%s, %s: the audit log lacks it", row.request, row.headers)
			}
		}
	}
}
