package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// A history is a checkout that a test fills.
type history struct {
	checkout
	t *testing.T
}

func newHistory(t *testing.T) history {
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("it needs git")
	}
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	h := history{checkout(t.TempDir()), t}
	h.must("init", "--initial-branch=main")
	return h
}

func (h history) must(args ...string) string {
	h.t.Helper()
	out, err := h.git(args...)
	if err != nil {
		h.t.Fatal(err)
	}
	return out
}

// write writes a file of Go with functions such as "TestA{one()}".
func (h history) write(name string, functions ...string) {
	h.t.Helper()
	text, file := "package p\n", filepath.Join(string(h.checkout), name)
	for _, f := range functions {
		text += "func " + strings.Replace(f, "{", "(t *testing.T) {", 1) + "\n"
	}
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		h.t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		h.t.Fatal(err)
	}
}

func (h history) commit(hour int) string {
	h.t.Helper()
	h.t.Setenv("GIT_COMMITTER_DATE", time.Date(2026, 1, 1, hour, 0, 0, 0, time.UTC).Format(time.RFC3339))
	h.must("add", ".")
	h.must("-c", "user.name=a", "-c", "user.email=a@example.com", "commit", "--allow-empty", "--message=work")
	return h.must("rev-parse", "HEAD")
}

func TestNewTestsAndThoseWithAnotherTextCountAsChanged(t *testing.T) {
	h := newHistory(t)
	h.write("a/a_test.go", "TestSame{one()}", "TestEdited{one()}", "TestDeleted{}", "TestMain{one()}", "helper{one()}")
	h.write("a/gone_test.go", "TestMoved{one()}")
	h.write("old/old_test.go", "TestMovedWithItsPackage{one()}")
	base := h.commit(0)
	h.write("b/b_test.go", "TestSame{one()}")
	h.must("mv", "old", "new")
	h.must("mv", "a/gone_test.go", "a/moved_test.go")
	h.commit(1)
	h.write("a/a_test.go", "TestEdited{two()}", "TestSame{one()}", "TestMain{two()}", "helper{two()}")
	h.write("a/untracked_test.go", "TestUntracked{}")
	h.write("a/product.go", "TestOfNobody{}")
	h.write("c/half_test.go", "TestHalfWritten{if")
	got, err := h.changedTests(base)
	if want := "[a TestUntracked b TestSame c TestHalfWritten a TestEdited]"; err != nil || fmt.Sprint(got) != want {
		t.Errorf("%v, %v; want %s", got, err, want)
	}
	if _, err := h.changedTests("nowhere"); err == nil || !strings.Contains(err.Error(), "nowhere") {
		t.Errorf("an unknown base: %v", err)
	}
}

func TestTheBaseIsWhereTheChangeBegan(t *testing.T) {
	h := newHistory(t)
	expect := func(where, target, want string) {
		t.Helper()
		if got, err := h.base(target); err != nil || got != want {
			t.Errorf("%s: %s, %v; want %s", where, got, err, want)
		}
	}
	first := h.commit(0)
	yesterday := h.commit(1)
	expect("a young repository", "", first)
	h.commit(24)
	pushed := h.commit(30)
	h.must("update-ref", "refs/remotes/origin/main", pushed)
	expect("a clone of main", "", yesterday)
	h.write("a_test.go", "TestA{}")
	expect("with an uncommitted test", "", pushed)
	stable := h.commit(31)
	expect("ahead of the origin", "", pushed)

	h.must("update-ref", "refs/remotes/origin/stable", stable)
	h.must("checkout", "--detach")
	h.commit(32)
	expect("a pull request", "stable", stable)
	h.must("update-ref", "-d", "refs/remotes/origin/main")
	expect("a branch without an origin", "", stable)
}
