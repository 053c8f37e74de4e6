package guest

import (
	"strings"
	"testing"
)

func TestATrapNamesTheAuthorsFunctionsAsWritten(t *testing.T) {
	for frames, want := range map[string]string{
		"abort|__rust_start_panic|core::panicking::panic::h0123456789abcdef|shop::share|ec_filter": "shop::share < ec_filter",
		"_ZN2ar6lookup17h0123456789abcdefE|_ZN2ar6lookup17h0123456789abcdefE.llvm.7":               "ar::lookup",
		"_ZN24_$LT$a..B$u20$as$u20$C$GT$1f17h0123456789abcdefE":                                    "_ZN24_$LT$a..B$u20$as$u20$C$GT$1f17h0123456789abcdefE",
		"_ZN26_$LT$a..B$u20$as$u20$C$GT$1f17h0123456789abcdefE":                                    "<a::B as C>::f",
		"runtime.abort|runtime.gopanic|main.__T_.share|main.decide":                                "main.(*T).share < main.decide",
		"~lib/rt/stub/__new|shop/deep|shop/deep|a|b|c|d":                                           "shop/deep < a < b < c",
		"runtime.abort": "runtime.abort",
	} {
		stack := "\t." + strings.ReplaceAll(frames, "|", "(i32) i32\n\t.") + "()"
		if got := strings.Join(functionsIn(stack), " < "); got != want {
			t.Errorf("%s: %s, want %s", frames, got, want)
		}
	}
}
