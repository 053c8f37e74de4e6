package guest

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/registry"
)

func TestOnlyTheNewestReplaysAreKept(t *testing.T) {
	s, m := &Stats{}, &Module{}
	for _, name := range []string{"a", "b", "c"} {
		r := &Replay{Size: mostReplayed / 2, Fixture: func() (any, error) { return map[string]string{"of": name}, nil }}
		s.history().remember(m, Fail("trap", errors.New("no")).With(r), registry.Key{Name: name}, time.Now())
	}
	s.history().remember(m, Fail("busy", errors.New("no")), registry.Key{Name: "d"}, time.Now())
	for service, want := range map[string]string{"": "of: c", "b": "of: b", "a": "no longer kept", "d": "was not called", "e": "no such failure"} {
		f, err := s.Fixture(service)
		if err != nil {
			f.YAML = err.Error()
		}
		if !strings.Contains(f.YAML, want) {
			t.Errorf("%q: %s, want %s", service, f.YAML, want)
		}
	}
}
