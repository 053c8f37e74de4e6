package fuel_test

import (
	"context"
	"errors"
	"testing"

	"github.com/tetratelabs/wazero/api"

	"github.com/edgecache/edgecache/plugins/fuel"
)

var refill = fuel.Import{Module: "host", Name: "more"}

// counts returns a module with a loop that counts to n and returns it. The loop reaches
// the function that adds one in each way that a module has to name a function.
func counts(n uint64) []byte {
	name := func(s string) []byte { return append(uleb(uint64(len(s))), s...) }
	function := func(code ...byte) []byte { return append(uleb(uint64(len(code))), code...) }
	count := []byte{
		1, 1, 0x7f, // a local
		0x41, 2, 0xd2, 1, 0x26, 0, // table[2] = ref.func
		0x41, 3, 0x23, 0, 0x26, 0, // table[3] = the global
		0x03, 0x40, 0x20, 0, // loop
		0x10, 1, // call
		0x41, 0, 0x11, 1, 0, 0x41, 1, 0x11, 1, 0, 0x41, 2, 0x11, 1, 0, 0x41, 3, 0x11, 1, 0, // call each element
		0x41, 4, 0x6b, 0x22, 0, 0x41, // take four off
	}
	count = append(append(count, uleb(n)...), 0x48, 0x0d, 0, 0x0b, 0x20, 0, 0x0b) // repeat while it is less than n; end; return the local
	return wasm(nil, map[byte][]byte{
		1:  vector([]byte{0x60, 0, 1, 0x7f}, []byte{0x60, 1, 0x7f, 1, 0x7f}, []byte{0x60, 0, 0}),
		3:  vector([]byte{0}, []byte{1}, []byte{2}),
		4:  vector([]byte{0x70, 1, 4, 4}),
		6:  vector([]byte{0x70, 0, 0xd2, 1, 0x0b}),
		7:  vector(append(name("count"), 0, 0)),
		8:  {2},
		9:  vector([]byte{0, 0x41, 0, 0x0b, 1, 1}, []byte{4, 0x41, 1, 0x0b, 1, 0xd2, 1, 0x0b}),
		10: vector(function(count...), function(0, 0x20, 0, 0x41, 1, 0x6a, 0x0b), function(0, 0x0b)),
	})
}

func TestAGuestIsRefilledUntilItsHostHasEnough(t *testing.T) {
	const slice, n = 1_000, 30_000
	m, err := fuel.RewriteRefilled(counts(n), refill)
	if err != nil || !m.Refill {
		t.Fatal(err, m)
	}
	enough := errors.New("that was enough")
	for engine := range engines {
		for _, most := range []int{1 << 20, 10} {
			r := newRuntime(t, engine)
			refills := 0
			more := api.GoModuleFunc(func(_ context.Context, guest api.Module, stack []uint64) {
				if refills++; refills > most {
					panic(enough)
				}
				if l := left(guest); l >= 0 || l < -slice {
					t.Errorf("%d left at a refill", l)
				}
				counter(guest).Set(slice)
				stack[0] = slice
			})
			b := r.NewHostModuleBuilder("host").NewFunctionBuilder().WithGoModuleFunction(more, nil, []api.ValueType{api.ValueTypeI32}).Export("more")
			if _, err := b.Instantiate(ctx); err != nil {
				t.Fatal(err)
			}
			guest := instantiate(t, r, m.Binary)
			counter(guest).Set(slice)
			if _, err := guest.ExportedFunction(fuel.Start).Call(ctx); err != nil {
				t.Fatal(err)
			}
			results, err := guest.ExportedFunction("count").Call(ctx)
			switch {
			case most > 10 && (err != nil || results[0] != n || refills < n/slice || refills > 200*n/slice):
				t.Errorf("%s: %v, %v after %d refills", engine, results, err, refills)
			case most == 10 && (!errors.Is(err, enough) || refills != 11):
				t.Errorf("%s: %v after %d refills, want an end after 11", engine, err, refills)
			}
		}
	}
}
