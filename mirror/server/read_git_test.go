package server_test

import (
	"cmp"
	"compress/gzip"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/mirror"
)

// gitea answers with the headers of Gitea 1.25, and with the number of pushes so far. It wants a login below /secret.
func gitea() http.HandlerFunc {
	var pushes atomic.Int32
	return func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		h, login := w.Header(), r.Header.Get("Authorization")
		h.Set("Cache-Control", "max-age=0, private, must-revalidate, no-transform")
		h.Set("Set-Cookie", "i_like_gitea=1")
		switch {
		case login == "" && strings.HasPrefix(r.URL.Path, "/secret"):
			h.Set("Www-Authenticate", `Basic realm="Gitea"`)
			w.WriteHeader(http.StatusUnauthorized)
		case strings.HasSuffix(r.URL.Path, "/batch"):
			h.Set("Content-Type", "application/vnd.git-lfs+json")
			h.Set("Content-Encoding", "gzip")
			z := gzip.NewWriter(w)
			fmt.Fprintf(z, `{"href":"http://%s/file","header":{"Authorization":%q}}`, cmp.Or(r.URL.Query().Get("host"), r.Host), login)
			z.Close()
		case strings.HasSuffix(r.URL.Path, "/git-receive-pack"):
			pushes.Add(1)
		default:
			h.Set("Content-Type", "application/x-"+r.URL.Query().Get("service")+"-advertisement")
			fmt.Fprint(w, pushes.Load())
		}
	}
}

func forGit(c *config) {
	c.mirror.Credentials, c.mirror.IgnorePrivate = mirror.CredentialsPrivate, true
	c.mirror.Rules = []mirror.Rule{
		{Path: "*/git-receive-pack", Invalidate: []string{"./info/refs", "./git-upload-pack"}},
		{Path: "*/batch", CachePost: true, ReplaceLinks: true},
		{Path: "*", CachePost: true, TTL: new(time.Hour)},
	}
}

func TestAPushSeesTheOriginAndPurgesOnlyItsRepository(t *testing.T) {
	n := start(t, gitea(), forGit)
	reads := func(repository string) string {
		return n.expect(200, "GET /"+repository+"/info/refs?service=git-upload-pack").body + n.submit("POST /"+repository+"/git-upload-pack", "want").body +
			n.expect(200, "GET /"+repository+"/info/refs?service=git-receive-pack").body
	}
	reads("a")
	reads("ab")
	n.submit("POST /a/git-receive-pack", "pack")
	if pushed, other := reads("a"), reads("ab"); pushed != "111" || other != "001" {
		t.Errorf("pushed %s, the other %s", pushed, other)
	}
}

func TestEachStepOfACloneOutlastsGitea(t *testing.T) {
	n := start(t, gitea(), forGit)
	const login, wants = "Authorization: Basic YTpi", "Content-Type: application/x-git-upload-pack-request"
	for range 2 {
		n.expect(200, "GET /open/info/refs")
		n.expect(401, "GET /secret/info/refs")
		n.expect(200, "GET /secret/info/refs", login)
		if r := n.submit("POST /open/git-upload-pack", strings.Repeat("t", 500<<10), wants); r.StatusCode != 200 {
			t.Errorf("thousands of tags: %s", r)
		}
		if r := n.submit("POST /secret/objects/batch", "{}", login); r.body != `{"href":"http://localhost/file","header":{"Authorization":""}}` {
			t.Errorf("a batch: %s", r)
		}
		n.origin.Close()
	}
}

func TestABatchWithAClientsLoginForAnotherHostIsNotStored(t *testing.T) {
	n := start(t, gitea(), forGit)
	const request, login = "POST /a/objects/batch?host=public.example", "Authorization: Basic YTpi"
	if r := n.submit(request, "{}", login, "Accept-Encoding: gzip"); !strings.Contains(string(must(io.ReadAll(must(gzip.NewReader(strings.NewReader(r.body)))))), "YTpi") {
		t.Errorf("the client has no login for the link: %s", r)
	}
	if n.origin.Close(); n.submit(request, "{}", login).StatusCode != 502 {
		t.Error("the login was stored")
	}
}

func TestABatchRevealsNeitherTheNodesLoginNorAWayToWrite(t *testing.T) {
	n := start(t, gitea(), forGit, func(c *config) {
		c.mirror.Token, c.http.Tokens = "of-the-node", []httpd.Token{token("ci", "read"), token("dev", "read", "write")}
	})
	const download, upload = `{"operation":"download"}`, `{"operation":"upload"}`
	for _, row := range []struct {
		token, body string
		status      int
	}{{"ci", download, 200}, {"ci", upload, 403}, {"ci", download + strings.Repeat(" ", mirror.MaxContent), 403}, {"dev", upload, 200}} {
		r := n.submit("POST /a/objects/batch?host=public.example", row.body, bearer(row.token))
		if r.StatusCode != row.status || r.StatusCode == 200 && !strings.HasSuffix(r.body, `"Authorization":""}}`) {
			t.Errorf("%s, %.30s: %s", row.token, row.body, r)
		}
	}
}
