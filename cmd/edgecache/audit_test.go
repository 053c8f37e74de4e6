package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/http/audit"
	"github.com/edgecache/edgecache/internal/testkit"
)

// auditFiles writes an audit log of three files, and returns the path of the newest
// and those of all.
func auditFiles(t *testing.T) (newest string, all []string) {
	t.Helper()
	o := audit.Defaults()
	o.Path, o.Node, o.MaxSize = filepath.Join(t.TempDir(), "audit.jsonl"), "edge-1", 64<<10
	for i := range 3 {
		l := audit.New(o)
		l.Open()
		l.Add(audit.Entry{What: "invalidate", Who: "ci", Via: "admin", Status: 200, From: "10.0.0.9", Began: time.UnixMilli(1_700_000_000_000),
			Selectors: []audit.Selector{{Tag: "\x1b[2J"}, {Prefix: "a/", Registry: "consul"}, {All: true}, {}, {}, {}, {}}, Mode: "hard", Agent: "curl"})
		l.Add(audit.Entry{What: "keyring-use", Who: "root", Via: "admin", Status: 400, Problem: "bad-request", Detail: strings.Repeat("x", 70_000*min(1, 2-i))})
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
	}
	full, err := filepath.Glob(o.Path + ".*")
	if err != nil || len(full) != 2 {
		t.Fatalf("%q, %v", full, err)
	}
	return o.Path, append([]string{o.Path}, full...)
}

// audited runs the command.
func audited(t *testing.T, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	var out, errs bytes.Buffer
	code = run(t.Context(), append([]string{"audit"}, args...), &out, &errs)
	return code, out.String(), errs.String()
}

func TestTheAuditCommandChoosesLines(t *testing.T) {
	newest, all := auditFiles(t)
	code, out, errs := audited(t, "--who", "ci", newest)
	want := `TIME                      WHO  WHAT        STATUS  FROM      VIA    ABOUT
2023-11-14T22:13:20.000Z  ci   invalidate  200     10.0.0.9  admin  tag \u001b[2J, prefix a/ in consul, all, all, all, 2 more, hard, by curl
`
	if code != 0 || out != want || errs != "" {
		t.Errorf("audit --who = %d\n%s%s\nwant\n%s", code, out, errs, want)
	}
	for _, row := range []struct {
		args  []string
		lines int
	}{
		{[]string{"-o", "json"}, 6}, {[]string{"-o", "json", "--what", "keyring"}, 3}, {[]string{"-o", "json", "--what", "key"}, 0},
		{[]string{"-o", "json", "--since", "1h"}, 3}, {[]string{"--who", "nobody"}, 0}, {[]string{"--verify"}, 1},
	} {
		if code, out, errs := audited(t, append(row.args, all...)...); code != 0 || strings.Count(out, "\n") != row.lines || errs != "" {
			t.Errorf("audit %q = %d with %d lines %s, want %d", row.args, code, strings.Count(out, "\n"), errs, row.lines)
		}
	}
	if _, out, _ := audited(t, append(all, "--verify")...); !strings.HasPrefix(out, "6 lines, numbers 1 to 6, none changed or missing; the last has the hash ") {
		t.Errorf("audit --verify: %s", out)
	}
	if code, out, _ := audited(t, all[0], "--verify"); code != 0 || !strings.Contains(out, "none changed, but lines 1 to 4 are not in these files") {
		t.Errorf("audit --verify without the older files = %d: %s", code, out)
	}
}

func TestTheAuditCommandSaysWhatIsWrong(t *testing.T) {
	newest, all := auditFiles(t)
	text := readText(t, newest)
	changed, cut := newest+".changed", newest+".cut"
	testkit.WriteFile(t, changed, strings.Replace(text, `"who":"ci"`, `"who":"me"`, 1))
	testkit.WriteFile(t, cut, text+`{"n":7,"ti`)
	empty := newest + ".empty"
	testkit.WriteFile(t, empty, "")
	other := filepath.Join(t.TempDir(), "edgecache.yaml")
	testkit.WriteFile(t, other, "http: {listen: \":7400\"}\n")
	for _, row := range []struct {
		args []string
		code int
		want string
	}{
		{[]string{changed}, cli.ExitFailed, fmt.Sprintf("broken:\n%s:2: it does not have the hash of the line before", changed)},
		{[]string{"--verify", all[0], all[1]}, cli.ExitFailed, fmt.Sprintf("%s:1: lines with the numbers 3 to 4 are missing before it", newest)},
		{[]string{"--verify", empty}, cli.ExitFailed, "there is no line to verify"},
		{[]string{cut}, cli.ExitDone, cut + ":3: this line was cut off"},
		{[]string{newest + ".none"}, cli.ExitFailed, "no such file"},
		{[]string{newest, other}, cli.ExitFailed, other + " is no audit log"},
		{nil, cli.ExitUsage, "a FILE expected"},
		{[]string{newest, "-o", "xml"}, cli.ExitUsage, "table or json expected"},
		{[]string{newest, "--since", "soon"}, cli.ExitUsage, "soon"},
		{[]string{os.TempDir()}, cli.ExitFailed, "is a directory"},
	} {
		if code, _, errs := audited(t, row.args...); code != row.code || !strings.Contains(errs, row.want) {
			t.Errorf("audit %q = %d %s; want %d %s", row.args, code, errs, row.code, row.want)
		}
	}
}
