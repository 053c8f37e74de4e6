package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestCommandsNeedNoTemporaryFolder(t *testing.T) {
	file := testkit.Files(t, "edgecache.yaml", twoPorts+`filters: [{name: zone, plugin: "builtin:zone-affinity"}]`)
	t.Chdir(filepath.Dir(file))
	t.Setenv("TMPDIR", filepath.Join(filepath.Dir(file), "no-such-folder"))
	expectRun(t, 0, "builtin:zone-affinity", "check", "--config", file)
	expectRun(t, 0, "ok", "plugin", "test", "builtin:zone-affinity", "--large", "0")
	var out testkit.Buffer
	run(t.Context(), []string{"doctor", "--config", file}, &out, &out) // Its exit code depends on the machine.
	if said := out.String(); strings.Contains(said, "no-such-folder") || !strings.Contains(said, "1 plugin can run") {
		t.Error(said)
	}
}
