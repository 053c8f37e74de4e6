package main

import (
	"bytes"
	"io"
	"strings"
	"testing"
)

// completed returns what the shell offers for the last argument.
func completed(t *testing.T, args ...string) string {
	t.Helper()
	var out bytes.Buffer
	if code := run(t.Context(), append([]string{"__complete"}, args...), &out, io.Discard); code != 0 {
		t.Fatalf("__complete %q = %d", args, code)
	}
	lines := strings.Split(strings.TrimSpace(out.String()), "\n")
	return strings.Join(lines[:len(lines)-1], " ") // the last line tells the shell how to go on
}

func TestTheShellIsOfferedNamesAndValues(t *testing.T) {
	admin, _ := realNode(t)
	t.Setenv("EDGECACHE_ADDR", admin)
	eventually(t, func() string {
		if got := completed(t, "get", ""); got != "team/api web" {
			return "get is offered " + got
		}
		return ""
	})
	for _, tc := range []struct {
		args []string
		want string
	}{
		{[]string{"get", "we"}, "web"}, {[]string{"get", "web", ""}, ""}, {[]string{"watch", "web", ""}, "team/api"},
		{[]string{"invalidate", "t"}, "team/api"}, {[]string{"refresh", "--registry", ""}, "files"}, {[]string{"get", "--registry", "f"}, "files"},
		{[]string{"get", "--registry", "none", ""}, ""}, {[]string{"forget", ""}, "test"}, {[]string{"status", ""}, ""},
		{[]string{"invalidate", "--mode", ""}, "soft verify hard"}, {[]string{"invalidate", "--wait", ""}, "local quorum all"},
		{[]string{"status", "--output", ""}, "table json"}, {[]string{"keyring", "list", "-o", ""}, "table json"}, {[]string{"get", "--view", ""}, "record document addresses"},
		{[]string{"get", "--health", ""}, "passing warning any"}, {[]string{"plugin", "new", "--lang", ""}, "js go rust as c"},
		{[]string{"serve", "--set", "http.li"}, "http.listen= http.limits.connections="},
	} {
		if got := completed(t, tc.args...); !strings.HasPrefix(got, tc.want) || (tc.want == "") != (got == "") {
			t.Errorf("%q is offered %q, want %q", tc.args, got, tc.want)
		}
	}
}

func TestTheShellHearsNothingWhereNoNodeIs(t *testing.T) {
	t.Setenv("EDGECACHE_ADDR", deadURL(t))
	for _, args := range [][]string{{"get", ""}, {"get", "--registry", ""}, {"forget", ""}} {
		if got := completed(t, args...); got != "" {
			t.Errorf("%q is offered %q by a node that is not there", args, got)
		}
	}
}
