package testkit_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestAProcessStartsAgainAndEndsWithItsTest(t *testing.T) {
	t.Setenv("OF_THE_USER", "secret")
	var p *testkit.Process
	s := observe(t, func(t testing.TB) {
		p = testkit.Start(t, "/bin/sh", "-c", `echo "up$OF_THE_USER"; exec sleep 600`)
		testkit.Until(t, "it has started", func() bool { return p.Output() != "" })
		p.Kill()
		p.Start()
		testkit.Until(t, "it has started again", func() bool { return strings.Count(p.Output(), "\n") == 2 })
	})
	if s.end != "" || s.logged != "" || p.Output() != "up\nup\n" || p.Running() {
		t.Errorf("the test ends with %q and logs %q; the output is %q; running: %v", s.end, s.logged, p.Output(), p.Running())
	}
}

func TestAProcessThatEndsFailsTheWaitAndShowsWhy(t *testing.T) {
	s := observe(t, func(t testing.TB) {
		testkit.Start(t, "/bin/sh", "-c", "echo no such flag >&2").Await("it answers", func() error { return errors.New("refused") })
	})
	if s.end != "fatal: it answers: sh is not running" || !strings.Contains(s.logged, "no such flag") {
		t.Errorf("the test ends with %q and logs %q", s.end, s.logged)
	}
}
