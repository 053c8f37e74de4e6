package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// A release is what all of its files have in common.
type release struct {
	repository string
	work       string // a directory for files that are only needed in between
	out        string
	version    string    // as the program prints it, like v1.2.3
	number     string    // the version of the packages, like 1.2.3
	date       time.Time // of the commit, and of all files
}

// newRelease returns a release of the commit that is checked out. If version is
// "", git names it. SOURCE_DATE_EPOCH replaces the date of the commit.
func newRelease(repository, work, out, version string) (*release, error) {
	r := &release{repository: repository, work: work, out: out, version: version}
	if r.version == "" {
		var err error
		if r.version, err = r.describe(); err != nil {
			return nil, err
		}
	}
	seconds := os.Getenv("SOURCE_DATE_EPOCH")
	if seconds == "" {
		var err error
		if seconds, err = r.output("git", "log", "-1", "--format=%ct"); err != nil {
			return nil, fmt.Errorf("the date of the commit: %w; without a repository, set SOURCE_DATE_EPOCH", err)
		}
	}
	n, err := strconv.ParseInt(seconds, 10, 64)
	if err != nil {
		return nil, fmt.Errorf("SOURCE_DATE_EPOCH: %w", err)
	}
	r.date = time.Unix(n, 0).UTC()
	r.number, err = packageVersion(r.version, r.date)
	return r, err
}

// describe returns what git calls the commit or, without any tag, the development version.
func (r *release) describe() (string, error) {
	development, err := os.ReadFile(filepath.Join(r.repository, "internal/model/releases/development.txt"))
	if err != nil {
		return "", err
	}
	version := strings.TrimSpace(string(development))
	if _, err := os.Stat(filepath.Join(r.repository, ".git")); errors.Is(err, fs.ErrNotExist) {
		return version, nil
	}
	described, err := r.output("git", "describe", "--tags", "--always", "--dirty", "--abbrev=8")
	if hashed.MatchString(described) {
		return version + "+" + described, err
	}
	return described, err
}

// output runs a command in the repository, and returns what it prints, without
// the last line feed. More variables of the environment come first.
func (r *release) output(command ...string) (string, error) {
	n := 0
	for strings.Contains(command[n], "=") {
		n++
	}
	c := exec.Command(command[n], command[n+1:]...)
	c.Dir, c.Env, c.Stderr = r.repository, append(os.Environ(), command[:n]...), os.Stderr
	out, err := c.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w", strings.Join(command, " "), err)
	}
	return strings.TrimRight(string(out), "\n"), nil
}

var (
	tagged    = regexp.MustCompile(`^v?(\d+\.\d+\.\d+)(?:-([0-9A-Za-z.]+?))?(?:-(\d+)-g([0-9a-f]+))?(-dirty)?$`)
	developed = regexp.MustCompile(`^(\d+\.\d+)-dev(?:\+([0-9a-f]{7,40})(-dirty)?)?$`)
	hashed    = regexp.MustCompile(`^([0-9a-f]{7,40})(-dirty)?$`)
)

// packageVersion returns a version that dpkg and rpm put in the right order: a bare
// commit is older than any release, a development version and then a release candidate are older
// than their release, and commits after a tag are newer than the tag.
func packageVersion(described string, date time.Time) (string, error) {
	if m := tagged.FindStringSubmatch(described); m != nil {
		version := m[1]
		if m[2] != "" {
			version += "~" + m[2]
		}
		if m[3] != "" {
			version += "+" + m[3] + "." + m[4]
		}
		return version + strings.Replace(m[5], "-", "+", 1), nil
	}
	if m := developed.FindStringSubmatch(described); m != nil {
		version := m[1] + ".0~dev." + date.Format("20060102150405")
		if m[2] != "" {
			version += "." + m[2]
		}
		return version + strings.Replace(m[3], "-", "+", 1), nil
	}
	if m := hashed.FindStringSubmatch(described); m != nil {
		return "0.0.0~" + date.Format("20060102150405") + "." + m[1] + strings.Replace(m[2], "-", "+", 1), nil
	}
	return "", fmt.Errorf("version %q: a version like v1.2.3 expected, or what git describe says", described)
}
