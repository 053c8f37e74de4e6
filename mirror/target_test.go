package mirror_test

import (
	"strings"
	"testing"

	"github.com/edgecache/edgecache/mirror"
)

func TestDotSegmentsAreRefusedInEachSpelling(t *testing.T) {
	refused := strings.Fields(`/.. /. /a/../b /a/./b /%2e%2E/b /.%2e /a%2f..%2fb /a\..\b /a%5c.. /..;x/b /a;x/.. /..%00 /a/..?b
		* a http://other.example/ @other.example /a#b /a?b#c /% /%4 /%zz/a`)
	for _, target := range append(refused, "", "/a b", "/a?b\r\nHost: c", "/\x7f") {
		if mirror.CheckTarget(target) == nil {
			t.Errorf("%q is accepted", target)
		}
	}
	for _, target := range strings.Fields(`/ // /... /a..b /.well-known/x /a. /a;.. /@s%2fp /a?b=../.. /a?100% /%252e%252e /ä|{}`) {
		if err := mirror.CheckTarget(target); err != nil {
			t.Errorf("%q: %v", target, err)
		}
	}
}

func TestAShownNameHasNoSecretOfItsQuery(t *testing.T) {
	for name, want := range map[string]string{
		"token=a#Accept=b":                       "token=a#Accept=b",
		"a?b=1&api%5Fkey=x&sig=y&token#Accept=b": "a?b=1&api%5Fkey=[not shown]&sig=[not shown]&token#Accept=b",
		"a?key=x":                                "a?key=[not shown]",
	} {
		if got := mirror.Shown(name); got != want {
			t.Errorf("%s is shown as %s, want %s", name, got, want)
		}
	}
}

func TestAPrefixDoesNotReachIntoASecret(t *testing.T) {
	for prefix, want := range map[string]string{
		"a?api_key=s":          "a?api_key=",
		"a&b=1?api_key=s==":    "a&b=1?api_key=",
		"a?token=t&api_key=s":  "a?token=t&api_key=",
		"a?api_key=s3cret&b=1": "a?api_key=s3cret&b=1",
		"a?api_key=s3cret#":    "a?api_key=s3cret#",
		"a?b=1":                "a?b=1",
		"api_key=s":            "api_key=s",
	} {
		if got := mirror.BeforeOpenSecret(prefix); got != want {
			t.Errorf("%s is cut to %s, want %s", prefix, got, want)
		}
	}
}
