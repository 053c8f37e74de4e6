package server_test

import (
	"slices"
	"strings"
	"testing"
)

func TestEachWriteOfNPMInvalidatesWhatItChanges(t *testing.T) {
	const list, first, second, other = "/x/@s%2fa", "/x/@s/a/-/a-1.tgz", "/x/@s/a/-/a-2.tgz", "/x/@s/ab/-/ab-1.tgz"
	n := start(t, answers("{}", forAnHour), forPackages)
	missing := func() []string {
		return slices.DeleteFunc([]string{list, first, second, other}, func(target string) bool { return n.ask("GET " + target).hit() })
	}
	missing()
	for write, want := range map[string][]string{
		"PUT " + list + "/-rev/1":                 {list},
		"DELETE " + first + "/-rev/2":             {first},
		"DELETE " + list + "/-rev/3":              {list, first, second},
		"DELETE /x/-/package/@s%2fa/dist-tags/rc": {list},
		"PUT /x/-/user/a":                         {},
	} {
		n.submit(write, "{}")
		if got := missing(); !slices.Equal(got, want) {
			t.Errorf("%s: %s, want %s", write, strings.Join(got, " "), want)
		}
	}
}
