package guest_test

import (
	"crypto/ed25519"
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit/ociregistry"
	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/plugins/artifact"
	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/plugins/guest"
)

// A shipping is a server with plugins, and the options of a node that may ask it.
type shipping struct {
	ociregistry.Registry
	t    *testing.T
	host string
	down atomic.Bool
	with plugins.HostOptions
}

func newShipping(t *testing.T) *shipping {
	s := &shipping{t: t}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if s.down.Load() {
			w.WriteHeader(http.StatusGone) // a status 5xx would be retried for seconds
			return
		}
		s.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	s.host = server.Listener.Addr().String()
	s.with.Dir, s.with.Download.PlainHTTP = filepath.Join(t.TempDir(), "cache"), []string{s.host}
	return s
}

// version returns the zone filter with its manifest inside. Without a key it is not signed.
func (s *shipping) version(n int, key ed25519.PrivateKey) artifact.Bundle {
	s.t.Helper()
	o := zoneFilter(nil)
	b, err := artifact.Read(o.Plugin, o.Manifest)
	if err != nil {
		s.t.Fatal(err)
	}
	b = artifact.Bundle{Module: guest.WithManifest(b.Module, []byte(strings.Replace(string(b.Manifest), "1.0.0", fmt.Sprint(n, ".0.0"), 1)))}
	if key != nil {
		b.Signature = ed25519.Sign(key, b.Module)
	}
	return b
}

func (s *shipping) push(b artifact.Bundle) []filter.Options {
	s.t.Helper()
	o := filter.Defaults()
	var err error
	o.Name = "zone"
	if o.Plugin, err = artifact.Push(s.t.Context(), b, "oci://"+s.host+"/zone:latest", s.with.Download); err != nil {
		s.t.Fatal(err)
	}
	return []filter.Options{o}
}

// starts starts and stops a host. want is the version that runs, or "". The error of the
// status or of the start must contain why.
func (s *shipping) starts(list []filter.Options, want, why string) {
	s.t.Helper()
	h, err := plugins.NewHost(list, s.with)
	got, said := "", fmt.Sprint(err)
	if err == nil {
		h.Prune()
		got, said = h.Status()[0].Plugin, h.Status()[0].Error
		h.Close()
	}
	if got != want || !strings.Contains(said, why) || why == "" && said != "" {
		s.t.Errorf("%q runs, with the error %q; want %q and %q", got, said, want, why)
	}
}

func TestOnlyTheFirstStartNeedsTheServer(t *testing.T) {
	s := newShipping(t)
	s.with.Require = "digest"
	first, second := s.push(s.version(1, nil)), s.push(s.version(2, nil))
	s.down.Store(true)
	s.starts(first, "", "download of "+first[0].Plugin)
	s.down.Store(false)
	s.starts(first, "zone 1.0.0", "")
	for _, path := range paths(t, guest.DownloadsIn(s.with.Dir)+"/*/*") {
		appendTo(t, path, "rot")
	}
	s.starts(first, "zone 1.0.0", "")
	s.down.Store(true)
	s.starts(first, "zone 1.0.0", "")

	s.starts(second, "", "nor does the module that ran last") // nothing vouches for that one any more
	s.with.Require = "none"
	s.starts(second, "zone 1.0.0", "410")
	second[0].Plugin = strings.Replace(second[0].Plugin, "/zone", "/other", 1)
	s.starts(second, "", "410")
}

func TestAReloadDownloadsOrChangesNothing(t *testing.T) {
	s := newShipping(t)
	h, err := plugins.NewHost(s.push(s.version(1, nil)), s.with)
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close()
	h.Prune()
	for n := 2; n <= 3; n++ {
		next := s.push(s.version(n, nil))
		s.down.Store(true)
		if _, err := h.Prepare(next); err == nil || h.Status()[0].Plugin != fmt.Sprint("zone ", n-1, ".0.0") {
			t.Fatalf("without the server: %v, %+v", err, h.Status())
		}
		s.down.Store(false)
		plan, err := h.Prepare(next)
		if err != nil {
			t.Fatal(err)
		}
		plan.Commit()
	}
	if kept, err := os.ReadDir(guest.DownloadsIn(s.with.Dir)); len(kept) != 2 || h.Status()[0].Plugin != "zone 3.0.0" {
		t.Errorf("%v, %v, %+v; want the downloads of the last two versions", kept, err, h.Status())
	}
}

func TestASparedDownloadOutlivesARestartWithAnotherVersion(t *testing.T) {
	s := newShipping(t)
	s.with.Require = "digest"
	file, deployed := s.push(s.version(1, nil)), s.push(s.version(2, nil))
	s.starts(file, "zone 1.0.0", "")
	h, err := plugins.NewHost(deployed, s.with)
	if err != nil {
		t.Fatal(err)
	}
	h.Spare([]guest.Source{{Plugin: file[0].Plugin}, {Plugin: "builtin:zone-affinity"}, {Plugin: "zone.wasm"}})
	h.Prune()
	h.Close()
	s.down.Store(true)
	s.starts(file, "zone 1.0.0", "")
}

func TestADownloadNeedsItsSignature(t *testing.T) {
	_, key, _ := ed25519.GenerateKey(nil)
	_, other, _ := ed25519.GenerateKey(nil)
	s := newShipping(t)
	s.with.Require, s.with.Trust = "signature", []string{guest.PublicText(key)}
	s.starts(s.push(s.version(1, nil)), "", "plugins.require is signature, and its signature is not there")
	s.starts(s.push(s.version(1, other)), "", "no key of plugins.trust made this signature")
	b := s.version(1, key)
	list := s.push(b)
	s.starts(list, "zone 1.0.0", "")
	list[0].SHA256 = strings.Repeat("0", 64)
	s.starts(list, "", "is expected")

	list[0].Plugin, list[0].SHA256 = "http://"+s.host+"/zone.wasm", fmt.Sprintf("%x", sha256.Sum256(b.Module))
	s.Put("zone.wasm", b.Module)
	s.Put("zone.wasm.sig", b.Signature)
	s.starts(list, "zone 1.0.0", "")
	s.with.Trust = []string{guest.PublicText(other)}
	s.starts(list, "", "no key of plugins.trust made this signature")
	s.Put("zone.wasm.sig", s.version(1, other).Signature)
	s.starts(list, "zone 1.0.0", "")
	s.down.Store(true)
	s.starts(list, "zone 1.0.0", "")
}
