package upstream_test

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// withStorage returns a rig whose second host is /files of another rig's origin.
func withStorage(t *testing.T, headers map[string]string) (r, storage *rig, files string) {
	storage = newRig(t, nil)
	files = storage.options.Address + "/files"
	return newRig(t, func(o *mirror.Options) { o.Hosts, o.Headers = []string{files}, headers }), storage, files
}

func TestARedirectToASecondHostIsFollowedWithoutCredentials(t *testing.T) {
	r, storage, files := withStorage(t, map[string]string{"X-Api-Key": "the node's", "Host": "origin.example"})
	r.answer(307, "Location: "+files+"/a%2Fb?sig=1|Content-Type: text/html|Docker-Content-Digest: d", "moved")
	storage.answer(200, "Cache-Control: private|Set-Cookie: a=b|Content-Type: application/zip", "file")
	got := r.lookup("a#", "User-Agent: pip|Referer: secret", nil)
	if h := got.head.Header(); got.head.Status != 200 || h.Get("Content-Type") != "application/zip" || h.Get("Docker-Content-Digest") != "d" || h["Location"] != nil {
		t.Errorf("stored: %+v, %v", got.head, got.err)
	}
	if resp, body := r.send("GET", "/a", "Cookie: c|Authorization: a|X-Tenant: t|User-Agent: pip", ""); body != "file" || resp.Header["Set-Cookie"] != nil {
		t.Errorf("passed: %q, %v", body, resp.Header)
	}
	for _, req := range storage.requests() {
		if delete(req.Header, "Accept-Encoding"); fmt.Sprint(req.Header) != "map[User-Agent:[pip]]" || "http://"+req.Host+req.RequestURI != files+"/a%2Fb?sig=1" {
			t.Errorf("the second host got %s%s with %v", req.Host, req.RequestURI, req.Header)
		}
	}
}

func TestOtherRedirectsAreHandedOn(t *testing.T) {
	r, storage, files := withStorage(t, nil)
	storage.answer(302, "Location: /elsewhere", "")
	for _, c := range []struct{ method, location, want string }{
		{"GET", files + "2/a", files + "2/a"}, {"POST", files + "/a", files + "/a"}, {"GET", files + "/a", storage.options.Address + "/elsewhere"},
	} {
		r.answer(302, "Location: "+c.location, "")
		if resp, _ := r.send(c.method, "/a", "", ""); resp.StatusCode != 302 || resp.Header.Get("Location") != c.want {
			t.Errorf("%v: %d %v", c, resp.StatusCode, resp.Header)
		}
	}
	if n := len(storage.requests()); n != 1 {
		t.Errorf("the second host got %d requests, want 1", n)
	}
}

func TestAFollowedResponseIsSharedOnlyAsFarAsBothHostsAllow(t *testing.T) {
	r, storage, files := withStorage(t, nil)
	for _, c := range []struct {
		redirect, file string
		why            mirror.Reason
		ttl            time.Duration
	}{
		{"max-age=60", "max-age=90", "", time.Minute}, {"max-age=60", "max-age=1", "", 0}, {"no-cache", "max-age=90", "", 0},
		{"private", "public", mirror.ReasonPrivate, 0}, {"max-age=60", "no-store", mirror.ReasonPrivate, 0},
	} {
		r.answer(302, "Location: "+files+"/a|Cache-Control: "+c.redirect, "")
		storage.answer(200, "Cache-Control: "+c.file, "file")
		if got := r.lookup("a#", "", nil); got.err != nil || got.head.Why != c.why || c.why == "" && got.rec.Wishes.TTL != c.ttl {
			t.Errorf("%v: %+v, %v", c, got.rec, got.err)
		}
	}
}

func TestAnETagConfirmsOnlyTheFileThatHadIt(t *testing.T) {
	r, storage, files := withStorage(t, nil)
	storage.handle(func(w http.ResponseWriter, req *http.Request) {
		w.Header().Set("Etag", `"1"`)
		http.ServeContent(w, req, "", time.Time{}, strings.NewReader(req.URL.Path))
	})
	r.answer(302, "Location: "+files+"/a?sig=1", "")
	held := r.lookup("latest#", "", nil).rec
	r.answer(302, "Location: "+files+"/a?sig=2", "")
	if r.lookup("latest#", "", held); storage.last().Header.Get("If-None-Match") != `"1"` {
		t.Errorf("the same file was asked for with %v", storage.last().Header)
	}
	r.answer(302, "Location: "+files+"/b?sig=3", "")
	if got := r.lookup("latest#", "", held); got.err != nil || string(got.rec.Document) != "/files/b" {
		t.Errorf("another file: %+v, %v", got.rec, got.err)
	}
}

func TestAFailureOfASecondHostIsNotTheOrigins(t *testing.T) {
	r, storage, files := withStorage(t, nil)
	r.answer(302, "Location: "+files+"/a?sig=hunter2", "")
	for name, fail := range map[string]func(){
		"a loop": func() { storage.answer(302, "Location: a", "") }, "no answer": func() { storage.answerRaw("") },
	} {
		fail()
		err := r.lookup("a#", "", nil).err
		if failed, ok := errors.AsType[*registry.UpstreamError](err); !ok || !failed.NameOnly || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: %#v", name, err)
		}
	}
}

func TestALeafPassesToTheSecondHostsThatItHasLearned(t *testing.T) {
	r, storage := newRig(t, nil), newRig(t, nil)
	storage.answer(200, "", "file")
	r.Source = r.WithInherited(&mirror.Options{Hosts: []string{storage.options.Address}})
	host := strings.NewReplacer("http://", "", ":", "_").Replace(storage.options.Address)
	if _, body := r.send("GET", "/_hosts/"+host+"/a", "", ""); body != "file" || len(r.requests()) > 0 {
		t.Errorf("%q, and the origin got %d requests", body, len(r.requests()))
	}
}
