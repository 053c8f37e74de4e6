package plugincmd

import (
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// overflows has, for each language, a change to the template of a filter that overflows its stack.
// In C and Rust the array is a little larger than the stack, so that it would fit into the static data.
var overflows = map[string]change{
	"c": {"	ec_keep_clear();\n", `	static volatile char settings[40000];
	volatile char local[80000];
	for (uint32_t i = 0; i < sizeof local; i++) local[i] = settings[i % sizeof settings] + 1;
	ec_keep_clear();
`, "trap: out of bounds memory access"},
	"rust": {"    let mut keep = call.keep();\n", `    static mut SETTINGS: [u8; 40000] = [1; 40000];
    let mut local = [0u8; 80000];
    for (i, byte) in local.iter_mut().enumerate() {
        unsafe { core::ptr::write_volatile(byte, core::ptr::read_volatile(core::ptr::addr_of!(SETTINGS[i % 40000]))) };
    }
    let mut keep = call.keep();
`, "trap: out of bounds memory access"},
	"as": {"function decide(): Verdict {\n", `function deep(n: u32): u32 {
  if (call.count == 0) return n;
  const below = deep(n + 1);
  return below * below + call.count;
}
function decide(): Verdict {
  if (deep(call.count) == 7) return PASS;
`, "trap: stack overflow"},
	"go": {"	keep := call.Keep()\n", `	var deep func(n int) int
	deep = func(n int) int {
		var local [512]int
		local[n%len(local)] = n
		return deep(n+1) + local[call.Count()]
	}
	deep(0)
	keep := call.Keep()
`, "out of memory"},
	"js": {"  const tier =", "  (function deep() { return deep() + 1; })();\n  const tier =", "RangeError"},
}

func TestAStackOverflowFailsTheCall(t *testing.T) {
	testkit.Integration(t, "compilers")
	withToolchains(t)
	for lang := range languages {
		t.Run(lang, func(t *testing.T) {
			overflows[lang].breaksTheFilter(t, lang)
		})
	}
}
