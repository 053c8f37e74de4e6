package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
)

func TestForgetFollowsAHandOver(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		last string // "": the node has ended
		code int
		says string
	}{
		{`{"responses":10,"done":10,"finished":true}`, cli.ExitDone, "[###############...............] 5 of 10 responses"},
		{`{"responses":10,"done":10,"finished":true,"left":2}`, cli.ExitLeftBehind, "a leaves 2 responses behind"},
		{"", cli.ExitUnconfirmed, "has not told whether all its responses have moved"},
	} {
		var asked atomic.Int64
		admin := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			progress := `{"responses":10,"done":5}`
			if asked.Add(1) > 4 { // the search for a token, the status, the order, and one look
				progress = c.last
			}
			if progress == "" {
				panic(http.ErrAbortHandler)
			}
			w.Header().Set("Content-Type", "application/json")
			fmt.Fprintf(w, `{"node":"a","forgotten":"a","copies":{"hand_over":%s}}`, progress)
		}))
		t.Cleanup(admin.Close)
		expectRun(t, c.code, c.says, "forget", "a", "--address", admin.URL)
	}
}
