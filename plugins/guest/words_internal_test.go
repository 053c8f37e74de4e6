package guest

import (
	"errors"
	"log/slog"
	"strings"
	"testing"

	"golang.org/x/time/rate"

	"github.com/tetratelabs/wazero/api"
)

// The error for a call contains the first lines that the guest printed. For a
// panic of Go, it also names the place. Control characters are quoted.
func TestTheLastWordsOfAGuest(t *testing.T) {
	const stack = "\ngoroutine 1 [running]:\nshop/pdk/go.(*Call).At(0x1)\n\tshop/pdk/go/call.go:108 +0x3\nmain.decide(0x10a360)\n\tshop/shop.go:42 +0x73\nshop/pdk/go.exportFilter(0x21c)\n\tshop/pdk/go/wasm.go:47 +0x6\n"
	for _, row := range []struct {
		printed []string
		want    string
	}{
		{[]string{"panic: ", "runtime error: ", "index out of range", "\n", stack}, "it printed: panic: runtime error: index out of range, at shop/shop.go:42"},
		{[]string{"panic: no tin\n\there\n", strings.Replace(stack, "shop/shop.go", "shop/pdk/go/x.go", 1)}, "it printed: panic: no tin  here, at shop/pdk/go/call.go:108"},
		{[]string{"one\ntwo\n\nthree\nfour\nfive\n"}, "it printed: one two three four"},
		{[]string{"\x1b[2J\u202eevil\x00\xff"}, `it printed: \x1b[2J\u202eevil\x00` + "\ufffd"},
		{[]string{strings.Repeat("x", 3*maxErrorText)}, "it printed: " + strings.Repeat("x", maxErrorText)},
		{[]string{"\n \n"}, ""},
		{nil, ""},
	} {
		var log strings.Builder
		i := &Instance{Program: &Program{Module: &Module{}, Stats: &Stats{}, lines: rate.NewLimiter(1, 100), Logger: slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug}))}}
		for _, text := range row.printed {
			i.printed([]byte(text))
		}
		got := ""
		if err := i.lastWords(); err != nil {
			got = err.Error()
		}
		if got != row.want {
			t.Errorf("%q: %q, want %q", row.printed, got, row.want)
		}
		i.forget()
		if i.lastWords() != nil || strings.ContainsAny(log.String(), "\x1b\u202e") {
			t.Errorf("%q: left %v, logged %q", row.printed, i.lastWords(), log.String())
		}
		if strings.Contains(got, "out of range") && !strings.Contains(log.String(), `"plugin: panic: runtime error: index out of range"`) {
			t.Errorf("a line that came in pieces is logged as %s", log.String())
		}
	}
}

func TestAGuestOfGoThatIsOutOfMemoryHearsOfTheLimit(t *testing.T) {
	i := started(t)
	i.printed([]byte("fatal error: runtime: cannot allocate memory\n\nruntime stack:\nruntime.throw()\n\ngoroutine 1 [running]:\n"))
	const want = "it printed: fatal error: runtime: cannot allocate memory; limits.memory_pages of the manifest allows it 256 pages of 64 KiB"
	if err := i.lastWords(); err == nil || err.Error() != want {
		t.Errorf("%v\nwant %s", err, want)
	}
}

func TestATrapNamesOnlyFunctionsThatHaveNames(t *testing.T) {
	for stack, want := range map[string]string{
		"\t.$1553(i32) i32\n\t.$7()": "trap: unreachable",
		"\tedgecache_v1.log(i32,i32,i32)\n\t.$9(i32) i32\n\t.main.(*T).f(i32) (i32,i64)\n\t\t0x1f: a.c:3:1\n\t.g()": "trap: unreachable; in main.(*T).f < g",
	} {
		i := &Instance{Program: &Program{Module: &Module{}}, fuel: fullTank{}}
		if got := i.explain(errors.New("wasm error: unreachable\nwasm stack trace:\n" + stack)).Error(); got != want {
			t.Errorf("%q: %s, want %s", stack, got, want)
		}
	}
}

type fullTank struct{ api.MutableGlobal }

func (fullTank) Get() uint64 { return 1 }
