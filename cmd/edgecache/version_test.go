package main

import (
	"bytes"
	"io"
	"regexp"
	"testing"
)

func TestVersionIsACommandAndAFlag(t *testing.T) {
	var command, flag bytes.Buffer
	a, b := run(t.Context(), []string{"version"}, &command, io.Discard), run(t.Context(), []string{"--version"}, &flag, io.Discard)
	if a != 0 || b != 0 || flag.String() != command.String() || flag.String() != versionLine() {
		t.Errorf("version = %d %q, --version = %d %q", a, command.String(), b, flag.String())
	}
}

func TestTheVersionIsANumberAlsoWithoutGit(t *testing.T) {
	if line := versionLine(); !regexp.MustCompile(`^edgecache \d+\.\d+`).MatchString(line) {
		t.Error(line)
	}
}
