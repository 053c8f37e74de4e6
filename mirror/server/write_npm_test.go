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

func TestOnlyAPublishLeavesTheListForAnOutage(t *testing.T) {
	const list, file = "/x/@s%2fa", "/x/@s/a/-/a-1.tgz"
	for _, row := range []struct {
		write, header, read string
		want                int
	}{
		{"PUT " + list, "", list, 200},
		{"PUT " + list, "Location: " + list, list, 200},
		{"PUT " + list, "Location: " + file, file, 503},
		{"PUT " + file, "", file, 503},
		{"DELETE " + list, "", list, 503},
		{"PUT " + list + "/-rev/1", "", list, 503},
		{"DELETE /x/-/package/@s%2fa/dist-tags/rc", "", list, 503},
	} {
		n, say := startSaying(t, forPackages)
		for _, version := range []string{"1", "2"} {
			say(utterance{200, forAnHour, version})
			n.expectBody(version, "GET "+row.read)
			say(utterance{201, row.header, "{}"})
			n.submit(row.write, "{}")
		}
		say(unavailable)
		if r := n.ask("GET " + row.read); r.StatusCode != row.want {
			t.Errorf("after %s with %q: %s, want %d", row.write, row.header, r, row.want)
		}
	}
}
