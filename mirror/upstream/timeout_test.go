package upstream_test

import (
	"context"
	"errors"
	"net/http"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/mirror"
)

func TestALeafWaitsAsLongAsItsMembersSay(t *testing.T) {
	for what, row := range map[string]struct {
		method    string
		toStorage bool
	}{
		"a read": {"GET", false}, "a write": {"PUT", false}, "a second host": {"GET", true},
	} {
		t.Run(what, func(t *testing.T) {
			t.Parallel()
			leaf, storage := newRig(t, func(o *mirror.Options) { o.Timeout = time.Hour }), newRig(t, nil)
			members := mirror.Options{Hosts: []string{storage.options.Address}}
			asked, target := leaf, "/a"
			if row.toStorage {
				asked, target = storage, members.Links()[0].Path+target
			}
			ctx, cancel := context.WithCancel(t.Context())
			defer time.AfterFunc(testkit.Patience, cancel).Stop() // a deadline would look like the timeout
			send := func(timeout time.Duration) (*http.Response, error) {
				members.Timeout = timeout
				return leaf.WithInherited(&members).Send(ctx, mirror.Passed{Method: row.method, Target: target})
			}

			asked.handle(func(_ http.ResponseWriter, req *http.Request) { <-req.Context().Done() })
			if _, err := send(time.Nanosecond); !errors.Is(err, context.DeadlineExceeded) {
				t.Fatalf("with a short timeout: %v", err)
			}
			asked.answer(http.StatusOK, "", "")
			resp, err := send(testkit.Patience)
			if err != nil {
				t.Fatalf("after the members have raised it: %v", err)
			}
			resp.Body.Close()
		})
	}
}
