package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

// recentWork is how far back commits count as one change if no branch tells where the change began.
const recentWork = 12 * time.Hour

// A checkout is the root folder of a Git repository.
type checkout string

func (c checkout) git(args ...string) (string, error) {
	cmd := exec.Command("git", append([]string{"-C", string(c)}, args...)...)
	var said strings.Builder
	cmd.Stderr = &said
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("git %s: %v: %s", strings.Join(args, " "), err, strings.TrimSpace(said.String()))
	}
	return strings.TrimSuffix(string(out), "\n"), nil
}

// base returns the commit on which the change under test was built. That is where HEAD has left
// the main branch, or the branch into which a pull request goes, if target names one.
//
// A clone of the main branch cannot tell which of its commits are new. So unless a test has
// uncommitted changes there, the commits of [recentWork] before HEAD count.
func (c checkout) base(target string) (string, error) {
	head, err := c.git("rev-parse", "HEAD")
	if err != nil {
		return "", err
	}
	for _, branch := range []string{"origin/" + target, "origin/main", "main"} {
		if fork, err := c.git("merge-base", head, branch); err == nil && fork != head {
			return fork, nil
		} else if err == nil {
			break
		}
	}
	if uncommitted, err := c.changedTests(head); err != nil || len(uncommitted) > 0 {
		return head, err
	}
	log, err := c.git("log", "--first-parent", "--format=%H %ct")
	var commit string
	var newest int64
	for line := range strings.Lines(log) {
		words := strings.Fields(line)
		seconds, _ := strconv.ParseInt(words[1], 10, 64) // git prints a number
		if commit, newest = words[0], max(newest, seconds); time.Duration(newest-seconds)*time.Second > recentWork {
			break
		}
	}
	return commit, err
}

// changedTests returns the test functions of the working tree that are new since a commit, and
// then those whose text has changed. Their packages are folders. A move is no change.
func (c checkout) changedTests(base string) ([]test, error) {
	const pattern = "*_test.go"
	tracked, err := c.git("diff", "--name-only", "--no-renames", "-z", base, "--", pattern)
	if err != nil {
		return nil, err
	}
	untracked, err := c.git("ls-files", "--others", "--exclude-standard", "-z", "--", pattern)
	if err != nil {
		return nil, err
	}
	before, now := map[test]string{}, map[test]string{}
	for _, name := range strings.FieldsFunc(tracked+untracked, func(r rune) bool { return r == 0 }) {
		old, _ := c.git("show", base+":"+name)                 // a new file has no text there
		text, _ := os.ReadFile(filepath.Join(string(c), name)) // and a deleted one has none here
		maps.Copy(before, testFunctions(name, old))
		maps.Copy(now, testFunctions(name, string(text)))
	}
	left := map[string]bool{} // the texts of tests that have left their packages
	for t, text := range before {
		if now[t] == "" {
			left[text] = true
		}
	}
	maps.DeleteFunc(now, func(_ test, text string) bool { return left[text] })
	var added, changed []test
	for _, t := range slices.SortedFunc(maps.Keys(now), func(a, b test) int { return strings.Compare(a.String(), b.String()) }) {
		if before[t] == "" {
			added = append(added, t)
		} else if before[t] != now[t] {
			changed = append(changed, t)
		}
	}
	return append(added, changed...), nil
}

// testFunctions returns the text of each test in a file. It leaves errors of syntax to the compiler.
func testFunctions(name, text string) map[test]string {
	files, found := token.NewFileSet(), map[test]string{}
	file, _ := parser.ParseFile(files, name, text, parser.SkipObjectResolution)
	for _, decl := range file.Decls {
		if f, ok := decl.(*ast.FuncDecl); ok && isTest(f) {
			begin, end := files.Position(f.Pos()).Offset, files.Position(f.End()).Offset
			found[test{path.Dir(name), f.Name.Name}] = text[begin:max(begin, end)]
		}
	}
	return found
}
