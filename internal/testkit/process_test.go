package testkit_test

import (
	"errors"
	"os"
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

func TestAProcessTellsItsExitCodeAndTakesNoSignalAfterItsEnd(t *testing.T) {
	s := observe(t, func(spy testing.TB) {
		p := testkit.Start(spy, "/bin/sh", "-c", `trap 'exit 7' TERM; echo up; while :; do sleep 0.01; done`)
		testkit.Until(spy, "it has started", func() bool { return p.Output() != "" })
		if code := p.Terminate(); code != 7 || p.Running() {
			t.Errorf("the exit code is %d, want 7; running: %v", code, p.Running())
		}
		p.Signal(os.Interrupt)
	})
	if s.end != `error: sending "interrupt" to sh: os: process already finished` {
		t.Errorf("the test ends with %q", s.end)
	}
}
