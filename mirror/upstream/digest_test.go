package upstream_test

import (
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/mirror"
)

func asRegistry(o *mirror.Options) { o.ContainerRegistry = true }

func digestOf(body string) string { return fmt.Sprintf("sha256:%x", sha256.Sum256([]byte(body))) }

func TestALayerIsStoredWhereverItComesFromIfItMatchesItsDigest(t *testing.T) {
	storage := newRig(t, nil)
	r := newRig(t, func(o *mirror.Options) { asRegistry(o); withLogin(o) })
	for _, location := range []string{storage.options.Address + "/layer?sig=1", "/downloads/signed"} {
		for sent, stored := range map[string]bool{"layer": true, "<html>log in": false} {
			storage.answer(200, "Cache-Control: private", sent)
			r.handle(func(w http.ResponseWriter, req *http.Request) {
				w.Header().Set("Set-Cookie", "sid=1")
				w.Header().Set("Cache-Control", "private")
				if req.URL.Path != "/downloads/signed" {
					http.Redirect(w, req, location, http.StatusFound)
				} else if req.Header.Get("Authorization") == nodeLogin {
					io.WriteString(w, sent)
				}
			})
			got := r.lookup("v2/team/app/blobs/"+digestOf("layer")+"#", "", nil)
			if isStored := got.head.Status == 200 && string(got.rec.Document) == sent; isStored != stored || (got.err == nil) != stored {
				t.Errorf("%s, %q: %+v, %v", location, sent, got.head, got.err)
			}
		}
	}
	if got := storage.last().Header; got["Authorization"] != nil {
		t.Errorf("the storage host got %v", got)
	}
	if resp, _ := r.send("GET", "/other", "", ""); resp.StatusCode != http.StatusFound || r.last().Header["Authorization"] != nil {
		t.Errorf("another path: status %d, and the origin got %v", resp.StatusCode, r.last().Header)
	}
}

func TestATagIsStoredWithItsDigestIfItIsJSON(t *testing.T) {
	r := newRig(t, asRegistry)
	r.answer(200, "Set-Cookie: sid=1", "{}")
	if got := r.lookup("v2/a/manifests/1#", "", nil); got.head.Get("Docker-Content-Digest") != digestOf("{}") {
		t.Errorf("%+v, %v", got.head, got.err)
	}
	r.answer(200, "", "<html>log in")
	if got := r.lookup("v2/a/manifests/1#", "", nil); got.err == nil {
		t.Errorf("a page is stored: %+v", got.head)
	}
}

func TestOnlyAnAnonymousTokenComesFromARealmThatNobodyHasNamed(t *testing.T) {
	unnamed := func(o *mirror.Options) { asRegistry(o); o.Hosts = nil }
	newTokenRegistry(t, unnamed).expect("a", "", 200, 1)
	g := newTokenRegistry(t, func(o *mirror.Options) { unnamed(o); withLogin(o) })
	if g.expect("a", "", 401, 0); g.Refusal() == nil || !strings.Contains(g.Refusal().Error(), g.realm.options.Address+"/token") {
		t.Errorf("the fault does not name the realm: %v", g.Refusal())
	}
}
