package fuel_test

import (
	"os"
	"testing"

	"github.com/edgecache/edgecache/plugins/fuel"
)

func TestOnlyAStackBelowAllDataCounts(t *testing.T) {
	for path, want := range map[string]uint32{"c/zone.wasm": 64 << 10, "rust/zone.wasm": 64 << 10, "as/zone.wasm": 0} {
		module, err := os.ReadFile("../../wasm-examples/zone-affinity/" + path)
		if err != nil {
			t.Fatal(err)
		}
		if got := fuel.Stack(hollow(t, mustRewrite(t, module).Binary)); got != want {
			t.Errorf("%s: %d bytes, want %d", path, got, want)
		}
	}
	for at, want := range map[int32]uint32{16: 0, 32: 32} {
		if got := fuel.Stack(wasm(nil, map[byte][]byte{6: {1, 0x7f, 1, 0x41, 32, 0x0b}, 11: vector(data(at, "x"))})); got != want {
			t.Errorf("data at %d: %d bytes, want %d", at, got, want)
		}
	}
}
