package server_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/mirror"
)

// indexed starts a node for /simple of an origin whose files lie elsewhere. The body of a file is its path and its reader's login.
func indexed(t *testing.T, changes ...func(*config)) *node {
	return start(t, func(w http.ResponseWriter, r *http.Request) {
		switch to := r.URL.Query().Get("to"); {
		case to != "":
			w.Header().Set("Location", strings.ReplaceAll(to, "HOST", r.Host))
			w.WriteHeader(http.StatusFound)
		case r.URL.Path == "/simple/a/":
			answers(`<a href="../../files/a.whl"><a href="/admin">`, "Content-Type: text/html", "Cache-Control: private, no-transform")(w, r)
		default:
			answers(r.URL.Path+r.Header.Get("Authorization"), forAnHour)(w, r)
		}
	}, append(changes, func(c *config) {
		c.mirror.Address += "/simple"
		c.mirror.Rules = []mirror.Rule{{Path: "*/", Content: mirror.ContentIndex}, {Path: "*", Content: mirror.ContentFile}}
	})...)
}

func (n *node) expectNoCallOutside(base string) {
	n.t.Helper()
	for _, r := range n.calls() {
		if !strings.HasPrefix(r.URL.Path, base) || slices.Contains(strings.Split(r.URL.Path, "/"), "..") {
			n.t.Errorf("the origin was asked for %s", r.URL)
		}
	}
}

func TestALinkedPackageOutsideTheBasePathIsServed(t *testing.T) {
	n := indexed(t)
	const link = "/_mirrors/api/a/~linked/files/a.whl"
	if r := n.expect(200, "GET /_mirrors/api/a/"); r.body != `<a href="../a/~linked/files/a.whl"><a href="/admin">` {
		t.Error(r)
	}
	for target, want := range map[string]string{link: "/files/a.whl", link + ".metadata": "/files/a.whl.metadata", "/b.whl?to=../files/b.whl": "/files/b.whl"} {
		if r := n.expect(200, "GET "+target); r.body != want {
			t.Errorf("%s: %s", target, r)
		}
		if r := n.expect(200, "GET "+target, "Authorization: mine"); r.body != want+"mine" {
			t.Errorf("%s with a login: %s", target, r)
		}
	}
	n.origin.Close()
	n.expect(200, "GET "+link)
}

func TestOnlyLinkedPackagesLeaveTheBasePath(t *testing.T) {
	n := indexed(t)
	n.expect(404, "GET /a/~linked/files/b.whl")
	n.expect(400, "GET /b/~linked/files/a.whl")
	for _, request := range []string{"GET /a/~linked/admin", "GET /a/~linked/files/a.whl?b", "DELETE /a/~linked/files/a.whl", "GET /..~linked/files/a.whl", "GET /a.whl?to=/admin"} {
		n.ask(request)
	}
	n.expectNoCallOutside("/simple/")
}

func TestTheNodesLoginFollowsNoLinkOutOfTheBasePath(t *testing.T) {
	n := indexed(t, func(c *config) {
		c.mirror.Token, c.http.Tokens = "of-the-node", append(c.http.Tokens, token("ci", "read"))
	})
	ledger := n.ports.AccessControl("api", "127.0.0.1:0", false).Traffic()
	ledger.Add("api")
	if r := n.expect(200, "GET /a/", bearer("ci")); !strings.Contains(r.body, n.origin.URL+"/files/a.whl") {
		t.Error(r)
	}
	testkit.Until(t, "the log advises a shorter address, and no second host", func() bool {
		n.mu.Lock()
		defer n.mu.Unlock()
		return strings.Contains(n.log.String(), "shorten") && !strings.Contains(n.log.String(), "--hosts")
	})
	n.ask("GET /a/~linked/files/a.whl", bearer("ci"))
	n.expect(302, "GET /a.whl?to=/files/a.whl", bearer("ci"))
	n.expectNoCallOutside("/simple/")
}

func TestEachFormOfALinkInLocationKeepsItsMeaning(t *testing.T) {
	n := indexed(t)
	for to, want := range map[string]string{"//HOST/simple/b/": "/_mirrors/api/b/", "../../simple/b/": "/_mirrors/api/b/", "b/": "b/", "/login": n.origin.URL + "/login"} {
		if r := n.expect(302, "GET /_mirrors/api/a/?to="+to); r.Header.Get("Location") != want {
			t.Errorf("%s: %s", to, r)
		}
	}
}
