package config

import (
	"os"
	"slices"
	"strings"
	"testing"
)

func TestAnUnreadableSecretOfAnAdapterIsAWarning(t *testing.T) {
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{"good": "s3cret\n", "empty": "", "lines": "s3cret\nmore\n", "node.yaml": `registries:
  - name: a
    type: wasm
    plugin: builtin:npm
    allow: ["http://127.0.0.1:1"]
    secrets: {good: {file: ./good}, empty: {file: ./empty}, lines: {file: ./lines}, missing: {file: ./missing}}
`} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	_, warnings, err := Source{File: "node.yaml"}.Load()
	warnings = slices.DeleteFunc(warnings, func(w string) bool { return !strings.Contains(w, ".secrets.") })
	if err != nil || len(warnings) != 3 {
		t.Fatalf("%q, %v, want three warnings", warnings, err)
	}
	for i, name := range []string{"empty", "lines", "missing"} {
		if !strings.HasPrefix(warnings[i], "registries[0].secrets."+name+".file: ") || strings.Contains(warnings[i], "s3cret") {
			t.Errorf("%s: %s", name, warnings[i])
		}
	}
}
