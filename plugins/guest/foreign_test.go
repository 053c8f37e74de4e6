package guest_test

import (
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/plugins/artifact"
	"github.com/edgecache/edgecache/plugins/guest"
)

// linking returns a module that imports a function of WASI and one more, and exports that one.
func linking(from, name, export string) []byte {
	sized := func(text string) string { return string(rune(len(text))) + text }
	imports := "\x02" + sized("wasi_snapshot_preview1") + sized("sched_yield") + "\x00\x00" + sized(from) + sized(name) + "\x00\x00"
	return []byte("\x00asm\x01\x00\x00\x00" + "\x01" + sized("\x01\x60\x00\x00") + "\x02" + sized(imports) + "\x07" + sized("\x01"+sized(export)+"\x00\x01"))
}

func TestAModuleForAnotherHostIsNamedWithAdvice(t *testing.T) {
	for _, row := range []struct{ from, name, export, want string }{
		{"env", "proxy_get_buffer_bytes", "f", "for Proxy-Wasm"},
		{"env", "abort", "proxy_abi_version_0_2_1", "for Proxy-Wasm"},
		{"http_handler", "get_uri", "handle_request", "for http-wasm"},
		{"extism:host/env", "input_length", "greet", "for Extism"},
		{"env", "extism_input_length", "greet", "for Extism"},
	} {
		module := linking(row.from, row.name, row.export)
		_, bare := guest.Load(testkit.Files(t, "m.wasm", string(module)), "", "")
		_, described := (&guest.Cache{}).LoadBundle("m", artifact.Bundle{Module: module, Manifest: []byte("{name: m, kind: handler, abi: '1.5'}")}, "")
		for _, err := range []error{bare, described} {
			if err == nil || !strings.Contains(err.Error(), row.want) || !strings.Contains(err.Error(), "edgecache plugin new") {
				t.Errorf("%v: %v", row, err)
			}
		}
	}
}

func TestNoOtherModuleCountsAsOneForAnotherHost(t *testing.T) {
	module := linking("env", "abort", "handle_request")
	for end := range len(module) + 1 {
		_, err := (&guest.Cache{}).LoadBundle("m", artifact.Bundle{Module: module[:end]}, "")
		if err == nil || !strings.Contains(err.Error(), "no manifest") {
			t.Errorf("%d bytes: %v", end, err)
		}
	}
}
