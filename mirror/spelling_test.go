package mirror_test

import (
	"strings"
	"testing"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

func TestEqualSpellingsHaveOneNormalForm(t *testing.T) {
	for name, want := range map[string]string{
		"b%c3%bcro/%7e%41%28+%2B#":  "b%C3%BCro/~A(++#",
		"a%2fb//c%3f%23%20%2541#":   "a%2Fb//c%3F%23%20%2541#",
		"a?q=ü|%3a%2f&r=%26%3d%2b#": "a?q=%C3%BC%7C:/&r=%26%3D%2B#",
		"a?q=100%#":                 "a?q=100%25#",
		"%61#Accept=text%2fhtml":    "a#Accept=text%2fhtml",
		"%61/ /b? 5c1d#":            "a/ /b? 5c1d#",
		"b%c3%b":                    "b%C3%B",
		"b%":                        "b%",
	} {
		if got := mirror.Normal(name); got != want || mirror.Normal(got) != got {
			t.Errorf("%s has the normal form %s, want %s", name, got, want)
		}
	}
}

func TestRulesAndInvalidationsTakeTheSamePathsAsEqual(t *testing.T) {
	var paths []string
	for octet := range 256 {
		encoded := "%" + string("0123456789ABCDEF"[octet>>4]) + string("0123456789ABCDEF"[octet&15])
		for _, spelling := range []string{string([]byte{byte(octet)}), encoded, strings.ToLower(encoded)} {
			if path := "/a" + spelling + "z"; mirror.CheckTarget(path) == nil && spelling != "?" {
				paths = append(paths, mirror.Encoded(path))
			}
		}
	}
	for _, glob := range paths {
		normal := mirror.Normal(glob)
		for _, path := range paths {
			if equal := normal == mirror.Normal(path); glob != "/a*z" && equal != registry.MatchEncodedPath(glob, path) {
				t.Errorf("%s equals %s: %v only for invalidations", glob, path, equal)
			}
		}
	}
}
