package adapter_test

import (
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/registry"
)

func TestAFailureCarriesThePauseThatTheRegistryAskedFor(t *testing.T) {
	t.Parallel()
	a := openEcho(t, loginOptions(), plugins.HostOptions{})
	pause := func(err error) time.Duration {
		t.Helper()
		up, ok := errors.AsType[*registry.UpstreamError](err)
		if !ok || up.NameOnly {
			t.Fatalf("%v, a failure of the registry expected", err)
		}
		return up.RetryAfter
	}
	for name, want := range map[string]time.Duration{"+1500": 1500 * time.Millisecond, "+0": 0, "+18446744073709551615": 24 * time.Hour} {
		if _, err := a.Lookup(t.Context(), name, nil); pause(err) != want {
			t.Errorf("%s: a pause of %s, want %s", name, pause(err), want)
		}
	}
	if err := a.Watch(t.Context(), registry.Revision{}, nil, func(registry.Event) {}); pause(err) != 7*time.Second {
		t.Errorf("a poll: a pause of %s", pause(err))
	}
	for _, name := range []string{"+", "+-1", "+5s", "+" + strings.Repeat("1", 21)} {
		if _, err := a.Lookup(t.Context(), name, nil); err == nil || !strings.Contains(err.Error(), "output 5") {
			t.Errorf("%s: %v; want an error about output 5", name, err)
		}
	}
}

func TestASpentQuotaIsAnOutageWhateverTheGuestCallsIt(t *testing.T) {
	t.Parallel()
	a := openEcho(t, echoOptions(serve(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("X-RateLimit-Remaining", "0")
		w.Header().Set("X-RateLimit-Reset", "40")
		w.WriteHeader(http.StatusForbidden)
	})), plugins.HostOptions{})
	_, err := a.Lookup(t.Context(), "web", nil)
	if up, ok := errors.AsType[*registry.UpstreamError](err); !ok || up.RetryAfter != 40*time.Second || up.NameOnly || fault.CauseOf(err) != fault.Throttled {
		t.Errorf("%#v, with the cause %q", err, fault.CauseOf(err))
	}
}
