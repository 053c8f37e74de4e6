package fuel_test

import (
	"bytes"
	"slices"
	"testing"

	"github.com/tetratelabs/wazero"

	"github.com/edgecache/edgecache/plugins/fuel"
)

// sum returns a module with large functions. The function with the number
// invalid is not valid; -1 means that all are.
func sum(functions, invalid int) []byte {
	const size = 300 << 10
	var types, bodies [][]byte
	for i := range functions {
		body := append([]byte{0}, repeat([]byte{0x01}, size)...)
		if i == invalid {
			body = append(body, 0x1a) // drops what is not there
		}
		types, bodies = append(types, []byte{0}), append(bodies, sized(append(body, 0x0b)))
	}
	return wasm(nil, map[byte][]byte{3: vector(types...), 10: vector(bodies...)})
}

// All functions must be validated, a few at a time.
func TestPartsAreValidIfTheModuleIs(t *testing.T) {
	const functions = 6
	r := wazero.NewRuntimeWithConfig(ctx, wazero.NewRuntimeConfigInterpreter())
	defer r.Close(ctx)
	for invalid := -1; invalid < functions; invalid++ {
		original := sum(functions, invalid)
		parts, bad := 0, 0
		for part := range mustRewrite(t, original).Plain() {
			if parts++; len(part) > len(original)*3/4 || bytes.Contains(part, []byte(fuel.Export)) {
				t.Fatalf("a part has %d bytes of %d", len(part), len(original))
			}
			if _, err := r.CompileModule(ctx, part); err != nil {
				bad++
			}
		}
		if parts != 2 || (bad == 1) != (invalid >= 0) {
			t.Errorf("function %d is invalid: %d of %d parts are", invalid, bad, parts)
		}
	}
	for part := range mustRewrite(t, wasm([]byte{0, 0x0b}, nil)).Plain() {
		if !bytes.Equal(part, wasm([]byte{0, 0x0b}, nil)) {
			t.Errorf("a small module has become %x", part)
		}
	}
}

func TestASmallModuleWithManyLocalsIsValidatedInParts(t *testing.T) {
	const functions = 300
	body := sized(append(append([]byte{1}, uleb(10_000)...), 0x7f, 0x0b))
	module := wasm(nil, map[byte][]byte{3: append(uleb(functions), repeat([]byte{0}, functions)...), 10: append(uleb(functions), repeat(body, functions)...)})
	if parts := slices.Collect(mustRewrite(t, module).Plain()); len(parts) != 3 {
		t.Errorf("three million locals are in %d parts, want 3", len(parts))
	}
}
