package plugincmd

import (
	"fmt"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// These put an array of some bytes on the stack of the template of a filter. Its static data would hide an overflow into it.
func arrayInC(bytes int, want string) change {
	return change{"	ec_keep_clear();\n", fmt.Sprintf(`	static volatile char settings[40000];
	volatile char local[%d];
	for (uint32_t i = 0; i < sizeof local; i += 999) local[i] = settings[i %% sizeof settings] + 1;
	ec_keep_clear();
`, bytes), want}
}

func arrayInRust(bytes int, want string) change {
	return change{"    let mut keep = call.keep();\n", fmt.Sprintf(`    static mut SETTINGS: [u8; 40000] = [1; 40000];
    let mut local = [0u8; %d];
    for (i, byte) in local.iter_mut().enumerate().step_by(999) {
        unsafe { core::ptr::write_volatile(byte, core::ptr::read_volatile(core::ptr::addr_of!(SETTINGS[i %% 40000]))) };
    }
    let mut keep = call.keep();
`, bytes), want}
}

// overflows has, for each language, a change to the template of a filter that overflows its stack.
var overflows = map[string]change{
	"c":    arrayInC(4<<20+20000, "trap: stack overflow…; in ec_decide"),
	"rust": arrayInRust(4<<20+20000, "trap: stack overflow…; in doomed::decide"),
	"as": {"function decide(): Verdict {\n", `function deep(n: u32): u32 {
  if (call.count == 0) return n;
  const below = deep(n + 1);
  return below * below + call.count;
}
function decide(): Verdict {
  if (deep(call.count) == 7) return PASS;
`, "trap: stack overflow; in doomed/deep"},
	"go": {"	keep := call.Keep()\n", `	var deep func(n int) int
	deep = func(n int) int {
		var local [512]int
		local[n%len(local)] = n
		return deep(n+1) + local[call.Count()]
	}
	deep(0)
	keep := call.Keep()
`, "stack overflow…; in main.decide.func1"},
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

func TestTheStackHoldsABufferOfOneMiB(t *testing.T) {
	testkit.Integration(t, "compilers")
	withToolchains(t)
	t.Run("c", func(t *testing.T) { arrayInC(1<<20, "").breaksTheFilter(t, "c") })
	t.Run("rust", func(t *testing.T) { arrayInRust(1<<20, "").breaksTheFilter(t, "rust") })
}
