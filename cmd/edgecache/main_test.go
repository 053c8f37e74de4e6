package main

import (
	"os"
	"testing"

	"go.uber.org/goleak"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/compiler"
	"github.com/edgecache/edgecache/internal/testkit"
)

// These are environment variables. The first one makes the test binary behave
// like the program, for tests that need a process. The other one allows a test
// to leave goroutines behind.
const (
	asProgram = "RUN_EDGECACHE"
	mayLeak   = "MAY_LEAK_GOROUTINES"
)

func TestMain(m *testing.M) {
	compiler.ExitIfChild()
	if os.Getenv(asProgram) != "" {
		main()
		return
	}
	testkit.KeepNoCompiledPlugins()
	if os.Getenv(mayLeak) != "" {
		os.Exit(m.Run())
	}
	// fasthttp has a clock and some compressors for the whole process, which
	// never end. If memberlist is probing a node when it is closed, the probe
	// ends some seconds later.
	goleak.VerifyTestMain(m,
		goleak.IgnoreAnyFunction("github.com/valyala/fasthttp.updateServerDate.func1"),
		goleak.IgnoreTopFunction("github.com/valyala/fasthttp/stackless.funcWorker"),
		goleak.IgnoreAnyFunction("github.com/hashicorp/memberlist.(*Memberlist).probeNode"))
}
