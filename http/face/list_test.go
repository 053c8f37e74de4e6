package face_test

import (
	"errors"
	"fmt"
	"net"
	"testing"

	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/registry"
)

func TestOneNameCostsOnlyItself(t *testing.T) {
	failed := func(sentinel error, causes ...error) error {
		err := &registry.LookupError{Err: sentinel, Registries: []registry.Outcome{{Outcome: "absent"}}}
		for _, cause := range causes {
			err.Registries = append(err.Registries, registry.Outcome{Outcome: "down", Err: cause})
		}
		return err
	}
	odd, down := &registry.UpstreamError{NameOnly: true, Err: errors.New("odd")}, &registry.UpstreamError{Err: errors.New("refused")}
	slow := failed(registry.ErrRegistryTimeout, down)
	for name, row := range map[string]struct {
		errs   []error
		outage bool
		want   string // how many are found and unknown, whether the list lacks something, and whether that makes it useless
	}{
		"absent or denied":       {errs: []error{nil, failed(registry.ErrNotFound), &registry.Deny{}}, want: "1 0 false false"},
		"unreadable":             {errs: []error{failed(registry.ErrRegistryFailed, odd), nil}, want: "1 0 false false"},
		"only unreadable":        {errs: []error{failed(registry.ErrRegistryFailed, odd)}, want: "0 0 false true"},
		"unreadable, or unknown": {errs: []error{nil, failed(registry.ErrRegistryFailed, odd, down)}, want: "1 1 true false"},
		"its shard is down":      {errs: []error{failed(registry.ErrRegistryFailed, &registry.UpstreamError{NameOnly: true, Err: net.ErrClosed})}, want: "0 1 true true"},
		"a filter fails":         {errs: []error{nil, failed(registry.ErrFilterFailed)}, want: "1 0 true false"},
		"nothing is held":        {errs: []error{failed(registry.ErrRegistryFailed, down)}, want: "0 1 true true"},
		"one name hangs":         {errs: []error{nil, slow}, want: "1 1 true false"},
		"the registry hangs":     {errs: []error{nil, slow, slow}, outage: true, want: "1 2 true false"},
		"loading is slow":        {errs: []error{nil, slow, slow}, want: "error"},
		"loading is limited":     {errs: []error{nil, failed(registry.ErrRateLimited, down)}, want: "error"},
		"the node is unsynced":   {errs: []error{failed(registry.ErrUnsynced)}, want: "error"},
	} {
		var results []face.Found
		for _, err := range row.errs {
			results = append(results, face.Found{Err: err})
		}
		got := "error"
		if l, err := face.NewList(results, row.outage); err == nil {
			got = fmt.Sprint(len(l.Found), len(l.Unknown), l.Lack != nil, l.Empty() != nil)
		}
		if got != row.want {
			t.Errorf("%s: %s, want %s", name, got, row.want)
		}
	}
}

func TestAListIsNotPartialWhileItsRegistryAnswers(t *testing.T) {
	missing := func(sentinel error, cause *registry.UpstreamError) face.Found {
		return face.Found{Key: registry.Key{Registry: "r"}, Err: &registry.LookupError{Err: sentinel, Registries: []registry.Outcome{{Err: cause}}}}
	}
	for why, lack := range map[string]face.Found{
		"timeouts":        missing(registry.ErrRegistryTimeout, &registry.UpstreamError{Timeout: true}),
		"an open breaker": missing(registry.ErrRegistryFailed, &registry.UpstreamError{Harmless: true}),
	} {
		for _, row := range []struct {
			what, from string
			answer     registry.Answer
			partial    bool
		}{
			{"a fetch", "r", registry.Answer{Stored: true}, false},
			{"a hit", "r", registry.Answer{Hit: true}, true},
			{"a peer's copy", "r", registry.Answer{Stored: true, Details: registry.DetailPeer}, true},
			{"a stale answer", "r", registry.Answer{Stored: true, Stale: true}, true},
			{"a fetch from another registry", "other", registry.Answer{Stored: true}, true},
		} {
			found := face.Found{Key: registry.Key{Registry: row.from}, Result: registry.Result{Answer: row.answer}}
			if _, err := face.NewList([]face.Found{lack, lack, found}, true); (err == nil) != row.partial {
				t.Errorf("%s beside %s: %v, want a partial list: %t", why, row.what, err, row.partial)
			}
		}
	}
}
