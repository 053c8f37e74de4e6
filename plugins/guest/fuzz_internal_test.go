package guest

import (
	"os"
	"testing"
)

func FuzzManifest(f *testing.F) {
	for _, path := range []string{"../../wasm-examples/zone-affinity/zone.yaml", "../testdata/hostile/hostile.yaml"} {
		text, err := os.ReadFile(path)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(text)
	}
	f.Add([]byte("name: {}\nkind: [filter]\nlimits: -1"))
	f.Fuzz(func(t *testing.T, text []byte) {
		m, err := ParseManifest(text)
		if (m == nil) == (err == nil) {
			t.Fatalf("%v, %v", m, err)
		}
		if err == nil && (m.Limits.Fuel < 0 || m.Limits.Fuel > mostAdapterFuel || m.Limits.MemoryPages == 0 || m.Limits.MemoryPages > adapterPages || m.Needs.slots() > MaxSlots) {
			t.Errorf("it is taken: %+v", m)
		}
	})
}
