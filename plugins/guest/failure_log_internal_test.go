package guest

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/edgecache/edgecache/registry"
)

func TestFailuresShareARowOnlyIfTheyHaveOneCause(t *testing.T) {
	s, m := &Stats{}, &Module{}
	fail := func(service string, texts ...string) {
		for _, text := range texts {
			s.history().remember(m, Fail("exit", errors.New(text)), registry.Key{Name: service}, time.Now())
		}
	}
	expect := func(want ...string) {
		t.Helper()
		var status registry.PluginStatus
		s.reportIncidents(&status)
		var got []string
		for _, f := range status.RecentFailures {
			got = append(got, fmt.Sprint(f.Count, " ", f.Error))
		}
		if !slices.Equal(got, want) {
			t.Errorf("the rows are %q, want %q", got, want)
		}
	}
	fail("web", "panic", "deadlock", "panic", "status 401 from port 50001", "status 500", "status 401 from port 50002")
	expect("2 status 401 from port 50002", "1 status 500", "2 panic", "1 deadlock")
	for user := range 2 * mostIncidents {
		fail("api", fmt.Sprint("no user ", user))
	}
	expect("1 no user 39", "1 no user 38", "1 no user 37", "1 no user 36", "1 no user 35",
		"2 status 401 from port 50002", "1 status 500", "2 panic", "1 deadlock")
}
