package adapter_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/registry"
)

func openExpiring(t *testing.T) *adapter.Adapter {
	o := echoOptions("http://127.0.0.1:1") // the guest sends no requests
	o.Plugin = strings.Replace(o.Plugin, "echo.wasm", "expiring.wasm", 1)
	return openEcho(t, o, plugins.HostOptions{})
}

func TestALookupSaysWhenItsValueEnds(t *testing.T) {
	t.Parallel()
	a := openExpiring(t)
	for name, want := range map[string]time.Duration{
		"never": 0, "1500": 1500 * time.Millisecond, "0": time.Millisecond, "18446744073709551615": 10 * 365 * 24 * time.Hour,
	} {
		if rec, err := a.Lookup(t.Context(), name, nil); err != nil || rec.Wishes.Expires != want {
			t.Errorf("%s: %+v, %v; want an end after %s", name, rec, err, want)
		}
	}
	for _, name := range []string{"-1", "1.5", "5s", "=", strings.Repeat("1", 21)} {
		if _, err := a.Lookup(t.Context(), name, nil); err == nil || !strings.Contains(err.Error(), "output 4") {
			t.Errorf("%s: %v; want an error about output 4", name, err)
		}
	}
}

func TestAConfirmationNeitherExtendsNorHidesTheEndOfAValue(t *testing.T) {
	t.Parallel()
	a := openExpiring(t)
	held := func(name string, expires time.Duration) *registry.Record {
		rec, err := a.Lookup(t.Context(), name, nil)
		if err != nil {
			t.Fatal(err)
		}
		rec.Wishes.Expires = expires
		return rec
	}
	for _, version := range []string{"", "="} {
		for name, want := range map[string]time.Duration{version + "never": 0, version + "1000": time.Second} {
			if rec, err := a.Lookup(t.Context(), name, held(name, time.Hour)); err != nil || rec.Wishes.Expires != want {
				t.Errorf("%s, which had an hour: %+v, %v; want an end after %s", name, rec, err, want)
			}
		}
		name := version + "1000"
		_, err := a.Lookup(t.Context(), name, held(name, 0))
		if said, ok := errors.AsType[*registry.NotModified](err); !ok || said.Wishes.Expires != time.Second {
			t.Errorf("%s, which had no end: %#v", name, err)
		}
	}
}

func TestAPollSaysWhenItsNextRecordEnds(t *testing.T) {
	t.Parallel()
	ends := map[string]time.Duration{}
	err := openExpiring(t).Watch(t.Context(), registry.Revision{}, nil, func(e registry.Event) {
		if e.Record != nil {
			ends[e.Name] = e.Record.Wishes.Expires.Round(time.Hour)
		}
	})
	if len(ends) != 3 || ends["leased"] != 2*time.Hour || ends["never"] != 0 || ends["3600000"] != time.Hour {
		t.Errorf("%v, %v", ends, err)
	}
}
