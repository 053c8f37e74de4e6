package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestNoModuleInGoIsOlderThanItsSources(t *testing.T) {
	list, err := goExamples("../../..")
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range list {
		if err := e.checkStamp(); err != nil {
			t.Error(err)
		}
	}
}

func TestOnlyWhatGoesIntoAModuleOutdatesIt(t *testing.T) {
	for file, outdates := range map[string]bool{
		"wasm-examples/x/go/x.go": true, "wasm-examples/x/go/more.go": true, "pdk/go/kit.go": true,
		"wasm-examples/x/go/x_test.go": false, "pdk/go/kit_linux.go": false, "pdk/go/adapter/other.go": false,
	} {
		root := t.TempDir()
		appendTo(t, root, "wasm-examples/x/x.yaml", "")
		appendTo(t, root, "wasm-examples/x/go/x.wasm.zst", "")
		appendTo(t, root, "wasm-examples/x/go/x.go", "package main\n\nimport _ \""+modulePath+"pdk/go\"\n")
		appendTo(t, root, "pdk/go/kit.go", "package main\n")
		list, err := goExamples(root)
		if err != nil {
			t.Fatal(err)
		}
		sums, err := list[0].sums()
		if err != nil {
			t.Fatal(err)
		}
		appendTo(t, root, "wasm-examples/x/go/x.wasm.sum", "go1.0.0\n"+sums)
		if err := list[0].verify(); err != nil {
			t.Fatalf("a module that another Go has built: %v", err)
		}
		appendTo(t, root, file, "package main\n")
		if err := list[0].verify(); (err != nil) != outdates || outdates && !strings.Contains(err.Error(), "older than its sources") {
			t.Errorf("after a change of %s: %v", file, err)
		}
	}
}

func appendTo(t *testing.T, root, file, text string) {
	t.Helper()
	path := filepath.Join(root, file)
	before, _ := os.ReadFile(path) // it may be new
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, append(before, text...), 0o644); err != nil {
		t.Fatal(err)
	}
}
