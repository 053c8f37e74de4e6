package cli_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/node/config"
)

func TestACommandTellsOnceOfEachCompilationThatKeepsItWaiting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var said strings.Builder
		o := (&cli.Globals{Stderr: &said}).TrialOptions(config.Source{})
		compile := func(plugin string, takes time.Duration) {
			defer o.OnCompile(plugin)()
			_ = retry.Sleep(t.Context(), takes) // the test goes on
		}
		compile("small", 2500*time.Millisecond)
		compile("nats", time.Minute)
		if want := "waiting: this command is compiling the plugin nats, which may take up to 5 minutes\n"; said.String() != want {
			t.Errorf("%q, want %q", said.String(), want)
		}
	})
}
