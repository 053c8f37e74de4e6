package server_test

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/mirror"
)

func TestAFileOfLFSIsFreshIfItMatchesItsDigest(t *testing.T) {
	n, say := startSaying(t, ruled(mirror.Rule{Path: "*", Content: mirror.ContentFile}))
	id := fmt.Sprintf("%x", sha256.Sum256([]byte("right")))
	object := "/a.git/info/lfs/objects/" + id
	say(utterance{200, "Cache-Control: private", "wrong"})
	n.expect(502, "GET "+object)
	say(utterance{200, "Cache-Control: private", "right"})
	for target, hit := range map[string]bool{object: true, object + "?sig=1": false, "/ac/" + id: false} {
		n.expect(200, "GET "+target)
		if r := n.expectText("right", "GET "+target); r.hit() != hit {
			t.Errorf("%s: %s", target, r)
		}
	}
}

func TestADigestConfirmsTheFileOfALoginWithoutItsBody(t *testing.T) {
	n, say := startSaying(t, withProfile("git"), func(c *config) { c.mirror.Credentials = mirror.CredentialsPrivate })
	request, login := fmt.Sprintf("GET /a.git/info/lfs/objects/%x", sha256.Sum256([]byte("right"))), "Authorization: Bearer ann"
	say(utterance{200, "Cache-Control: private", "right"})
	n.expectBody("right", request, login)
	say(utterance{200, "Cache-Control: private", "wrong"}) // nobody reads that
	if r := n.expectBody("right", request, login); !strings.Contains(r.Header.Get("Cache-Status"), "fwd-status=304") {
		t.Errorf("not confirmed: %s", r)
	}
	say(utterance{200, "Cache-Control: private", "please log in"})
	if r := n.ask(request, login); strings.Contains(r.Header.Get("Cache-Status"), "fwd-status=304") {
		t.Errorf("another page has confirmed the file: %s", r)
	}
}

func TestAHeadConfirmsTheBlobOfALogin(t *testing.T) {
	var gets atomic.Int32
	n := start(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			gets.Add(1)
		}
		answers("layer", "Content-Length: 5")(w, r)
	}, withProfile("images"), func(c *config) { c.mirror.Credentials = mirror.CredentialsPrivate })
	for range 3 {
		n.expectBody("layer", fmt.Sprintf("GET /v2/a/blobs/sha256:%x", sha256.Sum256([]byte("layer"))), "X-Api-Key: ann")
	}
	if gets.Load() != 1 {
		t.Errorf("the origin has sent the blob %d times", gets.Load())
	}
}
