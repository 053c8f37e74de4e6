package main

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"testing"
)

// If the calls of a filter fail, the status must say so, with the reason.
func TestAFilterThatFailsIsFailing(t *testing.T) {
	t.Parallel()
	s := startServe(t, "--config", withFilters(t, brokenFilter("broken", "trap-divide", "open")))
	waitForWeb(t, s)
	if _, body := s.request("GET", s.base+"/v1/plugins"); !strings.Contains(body, `"state":"failing"`) || !strings.Contains(body, `"last_failure":"trap: integer divide by zero`) {
		t.Errorf("plugins: %s", body)
	}
	var out bytes.Buffer
	if code := run(t.Context(), []string{"status", "--address", s.base}, &out, io.Discard); code != 0 || !strings.Contains(out.String(), "failing") {
		t.Errorf("status: %s", out.String())
	}
	s.end(0)
}

// If a filter leaves no instance, min_keep makes the answer contain all, and a
// header must say so.
func TestWhatMinKeepLeavesIsSaid(t *testing.T) {
	t.Parallel()
	for least, want := range map[int]string{1: "none=min_keep 10.0.0.1:80\n10.0.0.2:80\n10.0.0.3:80\n", 0: "none=applied "} {
		s := startServe(t, "--config", withFilters(t, strings.TrimSuffix(brokenFilter("none", "verdict-none", "closed"), "}")+fmt.Sprintf(", min_keep: %d}", least)))
		waitForWeb(t, s)
		if _, h, body := lookupIn(t, s, ""); h.Get("Edgecache-Filter")+" "+body != want {
			t.Errorf("min_keep: %d: %s %q, want %q", least, h.Get("Edgecache-Filter"), body, want)
		}
		s.end(0)
	}
}
