package adapter_test

import (
	"errors"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/registry"
)

func TestAnotherOrderIsNoChangeUnlessItHasAMeaning(t *testing.T) {
	const a, b = `{"address":"a"}`, `{"address":"b"}`
	endpoints := func(names ...string) string {
		return `{"instances":[{"id":"i","endpoints":[{"address":"h","name":"` + strings.Join(names, `"},{"address":"h","name":"`) + `"}]}]}`
	}
	var answer, polls atomic.Pointer[string]
	o := echoOptions(serve(t, func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path != "/poll":
			_, _ = io.WriteString(w, *answer.Load())
		case r.FormValue("from") == "":
			_, _ = io.WriteString(w, *polls.Load()+"C 1\nW 1\n")
		default:
			w.WriteHeader(http.StatusInternalServerError)
		}
	}))
	adapters := map[registry.Kind]*adapter.Adapter{}
	for _, o.Kind = range []registry.Kind{registry.KindService, registry.KindAgent} {
		adapters[o.Kind] = openEcho(t, o, plugins.HostOptions{})
	}
	for _, row := range []struct {
		kind          registry.Kind
		first, second string
		same          bool
	}{
		{registry.KindService, `{"instances":[` + b + `,` + a + `]}`, `{"instances":[` + a + `,` + b + `]}`, true},
		{registry.KindAgent, `{"instances":[` + b + `,` + a + `]}`, `{"instances":[` + a + `,` + b + `]}`, false},
		{registry.KindAgent, `{"metadata":{"a":"1","b":"2"},"tags":["x","y"]}`, `{"tags":["y","x"],"metadata":{"b":"2","a":"1"}}`, true},
		{registry.KindService, `{"instances":[{"address":"a","tags":["x","y"]}]}`, `{"instances":[{"tags":["y","x"],"address":"a"}]}`, true},
		{registry.KindService, endpoints("m", "y", "x"), endpoints("m", "x", "y"), true},
		{registry.KindService, endpoints("m", "x", "y"), endpoints("x", "m", "y"), false},
		{registry.KindService, `{"versions":[{"version":"9"},{"version":"10","labels":["a","b"]}]}`, `{"versions":[{"version":"10","labels":["b","a"]},{"version":"9"}]}`, true},
		{registry.KindService, `{"versions":[{"version":"2"},{"version":"1"}]}`, `{"versions":[{"version":"3"},{"version":"2"}]}`, false},
		{registry.KindService, `{"document":1}`, `{"document":2}`, true}, // it is not kept
	} {
		source := adapters[row.kind]
		answer.Store(&row.first)
		held, err := source.Lookup(t.Context(), "web", nil)
		if err != nil {
			t.Fatal(err)
		}
		answer.Store(&row.second)
		if _, err := source.Lookup(t.Context(), "web", held); errors.Is(err, registry.ErrNotModified) != row.same {
			t.Errorf("%s of %s after %s: %v; want the same: %t", row.second, row.kind, row.first, err, row.same)
		}
		var hashes []uint64
		polls.Store(new("U web " + row.first + "\nU web " + row.second + "\n"))
		_ = source.Watch(t.Context(), registry.Revision{}, nil, func(e registry.Event) {
			if e.Record != nil {
				hashes = append(hashes, e.Record.ContentHash())
			}
		})
		if len(hashes) != 2 || hashes[0] != held.ContentHash() || (hashes[0] == hashes[1]) != row.same {
			t.Errorf("%s of %s after %s: a poll gives the hashes %x, a lookup %x", row.second, row.kind, row.first, hashes, held.ContentHash())
		}
	}
}
