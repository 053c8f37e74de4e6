package adapter_test

import (
	"crypto/tls"
	"errors"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/registry"
)

func TestAGoAdapterWithOnlyALookupVerifiesItsServerItself(t *testing.T) {
	testkit.Costly(t)
	testkit.WithoutRace(t)
	t.Parallel()
	module := filepath.Join(t.TempDir(), "owntls.wasm")
	build := exec.Command("go", "build", "-buildvcs=false", "-trimpath", "-buildmode=c-shared", "-ldflags=-s -w", "-o", module, "../testdata/adapter/owntls")
	build.Env = append(os.Environ(), "GOOS=wasip1", "GOARCH=wasm", "GOFLAGS=")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	trusted := testkit.NewAuthority(t, "trusted")
	server := httptest.NewUnstartedServer(http.NotFoundHandler())
	server.TLS, server.Config.ErrorLog = &tls.Config{Certificates: []tls.Certificate{trusted.Issue(t, "db").TLS}}, log.New(io.Discard, "", 0)
	server.StartTLS()
	defer server.Close()
	h := adapterHost(t, plugins.HostOptions{})
	defer h.Close()
	for name, ca := range map[string]*testkit.Certificate{"trusted": trusted, "other": testkit.NewAuthority(t, "other")} {
		o, address := adapter.Defaults(), server.Listener.Addr().String()
		o.Name, o.Plugin, o.Manifest = name, module, writing(t, "m.yaml", "{name: owntls, kind: adapter, abi: '1.3', sockets: [tcp]}")
		o.Config, o.Allow, o.TLS.CA = map[string]any{"address": address}, registry.Strings{"tcp://" + address}, ca.CertFile
		a, err := h.OpenAdapter(o)
		if err != nil {
			t.Fatal(err)
		}
		defer a.Close()
		_, err = a.Lookup(t.Context(), "web", nil)
		if verified := errors.Is(err, registry.ErrNotFound); verified != (ca == trusted) || !verified && !strings.Contains(err.Error(), "unknown authority") {
			t.Errorf("with the %s authority: %v", name, err)
		}
		if ca != trusted {
			overwrite(t, ca.CertFile, string(trusted.CertPEM))
			if _, err = a.Lookup(t.Context(), "web", nil); !errors.Is(err, registry.ErrNotFound) {
				t.Errorf("after the authority was renewed: %v", err)
			}
		}
		if can := a.Can(); can.List || can.WatchAll {
			t.Errorf("it can %+v, want neither list nor watch", can)
		}
	}
}
