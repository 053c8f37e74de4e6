package main

import (
	"fmt"
	"testing"
	"testing/fstest"
)

func TestTheListHasTheTestsOfAllModulesAndBuildTags(t *testing.T) {
	tests, err := listTests(fstest.MapFS{
		"go.mod": {Data: []byte("module m\n")},
		"a/a_test.go": {Data: []byte(`package a
func TestMain(m *testing.M) {}
func TestA(t *testing.T) {}
func FuzzA(f *testing.F) {}
func Testimony() {}
func BenchmarkA(b *testing.B) {}
func (s suite) TestMethod() {}
func ExampleOnlyCompiled() {}
func ExampleRun() {
	// Output: 1
}
const text = "\nfunc TestInAText() {}"
`)},
		"a/tagged_test.go":     {Data: []byte("//go:build never\n\npackage a\nfunc TestTagged(t *testing.T) {}\n")},
		"a/testdata/x_test.go": {Data: []byte("no Go")},
		"b/go.mod":             {Data: []byte("// The module has a comment.\nmodule other/name\n")},
		"b/c/c_test.go":        {Data: []byte("package c\nfunc TestC(t *testing.T) {}\n")},
	})
	const want = "[m/a TestA m/a FuzzA m/a ExampleRun m/a TestTagged other/name/c TestC]"
	if got := fmt.Sprint(tests); got != want || err != nil {
		t.Errorf("%s, %v; want %s", got, err, want)
	}
}
