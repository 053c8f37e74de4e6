package plugincmd

import (
	"bytes"
	"fmt"
	"testing"

	"go.uber.org/goleak"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/compiler"
	"github.com/edgecache/edgecache/internal/testkit"
)

const (
	testVersion = "v0.8.0"

	zoneModule   = "../../../../../wasm-examples/zone-affinity/c/zone.wasm"
	zoneManifest = "../../../../../wasm-examples/zone-affinity/zone.yaml"
)

func TestMain(m *testing.M) {
	compiler.ExitIfChild()
	testkit.KeepNoCompiledPlugins()
	goleak.VerifyTestMain(m)
}

// plugin runs a subcommand. The code is 1 if it returns an error, which stderr
// then ends with.
func plugin(t *testing.T, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	var out, errs bytes.Buffer
	cmd := Command(&out, &errs, testVersion)
	cmd.SilenceErrors, cmd.SilenceUsage = true, true
	cmd.SetArgs(args)
	if err := cmd.ExecuteContext(t.Context()); err != nil {
		fmt.Fprintln(&errs, "edgecache:", err)
		code = 1
	}
	return code, out.String(), errs.String()
}
