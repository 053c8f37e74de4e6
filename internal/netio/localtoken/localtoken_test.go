package localtoken_test

import (
	"net/http"
	"net/url"
	"path/filepath"
	"testing"

	"github.com/edgecache/edgecache/internal/netio/localtoken"
	"github.com/edgecache/edgecache/internal/testkit"
)

func TestAPortGetsOnlyItsOwnToken(t *testing.T) {
	dir, named := t.TempDir(), make(chan string, 1)
	s := testkit.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Header().Set(localtoken.Header, <-named) }))
	u, _ := url.Parse(s.URL)
	for name, want := range map[string]string{localtoken.FileName(u.Port()): "made-up", localtoken.FileName("1"): "", "cluster.key": ""} {
		testkit.WriteFile(t, filepath.Join(dir, name), "made-up\n")
		named <- filepath.Join(dir, name)
		if got, _ := localtoken.Find(s.URL, nil); got != want {
			t.Errorf("%s: %q, want %q", name, got, want)
		}
	}
}
