package adapter_test

import (
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/registry"
)

func TestTheHostSaysHowOldAGuestsAnswerIs(t *testing.T) {
	t.Parallel()
	script := &pollScript{answers: []string{up("web", "a") + "C 1\n", "C 2\n"}}
	a := openEcho(t, echoOptions(serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Cache-Control") != "no-cache" {
			w.Header().Set("Age", "3600")
		}
		if strings.HasPrefix(r.URL.Path, "/s/web") {
			_, _ = io.WriteString(w, goodRecord)
			return
		}
		script.ServeHTTP(w, r)
	})), plugins.HostOptions{})
	for _, name := range []string{"web", "absent"} {
		ctx, meter := registry.MeterAge(t.Context())
		if _, err := a.Lookup(ctx, name, nil); meter.Read().Age() < time.Hour {
			t.Errorf("%s: %+v, %v; want an hour", name, meter.Read(), err)
		}
	}
	ctx, meter := registry.MeterAge(registry.ReadThrough(t.Context()))
	if _, err := a.Lookup(ctx, "web", nil); err != nil || meter.Read().Relayed {
		t.Errorf("after an invalidation: %+v, %v; want the registry's own answer", meter.Read(), err)
	}
	ctx, meter = registry.MeterAge(t.Context())
	events := 0
	err := a.Watch(ctx, registry.Revision{}, nil, func(ev registry.Event) {
		if events++; meter.Of(ev).Age() < time.Hour {
			t.Errorf("%s is younger than the answer to its poll", told(ev))
		}
	})
	if events != 3 {
		t.Errorf("%d events, %v; want 3", events, err)
	}
}

// The registry may hang anywhere in a poll, also after it has read its answer.
func TestAPollConfirmsAsOfItsFirstRequest(t *testing.T) {
	t.Parallel()
	for wait, long := range map[string]bool{"W 1\n": false, "W 0\n": true} {
		script := &pollScript{answers: []string{"I cart\nC 1\n" + wait}}
		var polled, lookedUp atomic.Pointer[time.Time]
		a := openEcho(t, echoOptions(serve(t, func(w http.ResponseWriter, r *http.Request) {
			now := time.Now()
			if !polled.CompareAndSwap(nil, &now) {
				lookedUp.CompareAndSwap(nil, &now)
			}
			script.ServeHTTP(w, r)
		})), plugins.HostOptions{})
		ctx, meter := registry.MeterAge(t.Context())
		events := 0
		err := a.Watch(ctx, registry.Revision{}, nil, func(ev registry.Event) {
			events++
			asked := meter.Of(ev).Asked
			if asked.IsZero() || asked.After(*lookedUp.Load()) || asked.After(*polled.Load()) != long {
				t.Errorf("%q: %s as of %v; the poll came at %v, and the lookup at %v", wait, told(ev), asked, polled.Load(), lookedUp.Load())
			}
		})
		if events != 2 {
			t.Errorf("%q: %d events, %v; want 2", wait, events, err)
		}
	}
}
