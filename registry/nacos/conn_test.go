package nacos_test

import (
	"context"
	"crypto/tls"
	"encoding/pem"
	"errors"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/nacos/nacostest"
)

func TestBothProtocolsUseTLS(t *testing.T) {
	issuer := httptest.NewTLSServer(nil) // it has a certificate for this machine
	issuer.Close()
	ca := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: issuer.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	server, o := start(t, nacostest.Options{Major: 3, User: "reader", Password: "secret", TLS: &tls.Config{Certificates: issuer.TLS.Certificates}})
	t.Cleanup(server.Close)
	server.Put(inGroup("web"), at(80))
	for _, transport := range []string{"grpc", "http"} {
		o.Transport, o.TLS.CA = transport, ca
		if _, err := lookup(t, open(t, o), "web"); err != nil {
			t.Errorf("over %s: %v", transport, err)
		}
		o.TLS.CA, o.Username, o.Password = "", "", ""
		_, err := lookup(t, open(t, o), "web")
		fails(t, err, "certificate")
		o.Username, o.Password = "reader", "secret"
	}
}

func TestWhatIsNotUnderstoodIsSkipped(t *testing.T) {
	t.Parallel()
	server, o := start(t, nacostest.Options{Major: 3})
	t.Cleanup(server.Close)
	server.Put(inGroup("web"), at(80))
	v := view(t, open(t, o), "web")
	v.has("web", 80)
	server.Push("ClientDetectionRequest", map[string]any{})
	server.Push("SomethingNewRequest", map[string]any{"module": "new"})
	server.Push("NotifySubscriberRequest", map[string]any{"serviceInfo": nil})
	server.Push("NotifySubscriberRequest", map[string]any{"serviceInfo": map[string]any{"name": "web", "groupName": group, "hosts": 17}})
	server.Put(inGroup("web"), at(81))
	v.has("web", 81)
}

func TestASilentServerIsATimeout(t *testing.T) {
	server, o := start(t, nacostest.Options{Major: 3})
	t.Cleanup(server.Close)
	if err := server.Break(nacostest.Hang); err != nil {
		t.Fatal(err)
	}
	o.Transport, o.Timeout = "grpc", 100*time.Millisecond
	_, err := lookup(t, open(t, o), "web")
	up, ok := errors.AsType[*registry.UpstreamError](err)
	if !ok || !up.Timeout {
		t.Errorf("got %#v, want a timeout", err)
	}
}

func TestAWatchEndsWhenItsServerFallsSilent(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	server, o := start(t, nacostest.Options{Major: 3})
	t.Cleanup(server.Close)
	other, second := start(t, nacostest.Options{Major: 3})
	t.Cleanup(other.Close)
	server.Put(inGroup("web"), at(80))
	o.Address, o.Transport = append(o.Address, second.Address...), "grpc"
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Patience)
	defer cancel()
	hang := sync.OnceValue(func() error { return server.Break(nacostest.Hang) })
	err := open(t, o).Watch(ctx, registry.Revision{}, []string{"web"}, func(ev registry.Event) {
		if ev.Kind == registry.EventAlive && hang() != nil {
			t.Error(hang())
		}
	})
	fails(t, err, "no sign of life")
}

func TestAWatchReportsAStallAndOutlastsIt(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	server, o := start(t, nacostest.Options{Major: 3})
	t.Cleanup(server.Close)
	server.Put(inGroup("web"), at(80))
	o.Transport = "grpc"
	source := open(t, o)
	set := func(f nacostest.Fault) {
		if err := server.Break(f); err != nil {
			t.Error(err)
		}
	}
	testkit.Until(t, "the watch goes on without a new subscription", func() (lasted bool) { // a busy machine may make the stall too long
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		defer set(nacostest.None)
		reported := false
		_ = source.Watch(ctx, registry.Revision{}, []string{"web"}, func(ev registry.Event) {
			switch {
			case ctx.Err() != nil:
			case ev.Kind == registry.EventUnreadable:
				reported = true
				set(nacostest.None)
			case reported:
				lasted = ev.Kind == registry.EventAlive
				cancel()
			case ev.Kind == registry.EventSynced:
				set(nacostest.Hang)
			}
		})
		return lasted
	})
}
