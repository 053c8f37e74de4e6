package upstream_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/registry"
)

func TestAHeldManifestIsCheckedWithHEAD(t *testing.T) {
	const name, etag, digest = "v2/team/app/manifests/1?ns=a#", `Etag: "1"`, "Docker-Content-Digest: 1"
	for _, c := range []struct {
		held      string
		status    int
		now, want string
	}{
		{etag, 304, "", "HEAD old"}, {etag, 200, etag, "HEAD old"}, {digest, 200, digest, "HEAD old"}, {etag, 503, "", "HEAD"},
		{etag, 200, `Etag: "2"`, "HEAD GET new"}, {etag + "|" + digest, 200, etag + "|" + digest + "2", "HEAD GET new"},
		{etag, 404, etag, "HEAD GET new"}, {"", 200, "", "GET new"},
	} {
		r := newRig(t, nil)
		r.answer(200, c.held, "old")
		held := r.lookup(name, "", nil).rec
		r.answer(c.status, c.now, "new")
		got := r.lookup(name, "", held)
		var seen []string
		for _, req := range r.requests()[1:] {
			seen = append(seen, req.Method)
		}
		if errors.Is(got.err, registry.ErrNotModified) {
			got.rec = held
		}
		if got.rec != nil {
			seen = append(seen, string(got.rec.Document))
		}
		if strings.Join(seen, " ") != c.want {
			t.Errorf("%v: %v, %v", c, seen, got.err)
		}
	}
}
