package main

import (
	"cmp"
	"debug/elf"
	"debug/gosym"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// neverMade has the system calls that are linked into the program, but that the service never makes.
var neverMade = map[string]string{
	"adjtimex": "only `edgecache doctor` asks whether the clock is synchronised",
	"capset":   forChildren, "chroot": forChildren, "mount": forChildren, "ptrace": forChildren, "setgroups": forChildren,
}

const forChildren = "package syscall makes it for a child process whose SysProcAttr asks for it, and the program sets none"

// A forbidden call fails with EPERM, upon which the program may quietly take a slower way.
func TestTheServiceMayMakeEachSystemCallOfTheProgram(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("systemd-analyze"); err != nil {
		t.Skip("systemd-analyze is not here")
	}
	allowed, linked := allowedCalls(t), linkedCalls(t)
	// These are of the runtime, the standard library, a wrapper in x/sys, and a number in the program.
	for _, name := range []string{"futex", "copy_file_range", "preadv2", "io_submit"} {
		if linked[callKey(name)] == "" {
			t.Errorf("the search of the program misses %s", name)
		}
	}
	for name := range neverMade {
		if linked[callKey(name)] == "" || allowed[callKey(name)] {
			t.Errorf("%s needs no exception", name)
		}
		delete(linked, callKey(name))
	}
	for _, name := range slices.Sorted(maps.Keys(linked)) {
		if !allowed[name] {
			t.Errorf("the unit forbids %s, which %s calls", name, linked[name])
		}
	}
}

// callKey is the same for the spellings of systemd and Go, as in copy_file_range and copyFileRange.
func callKey(name string) string { return strings.ToLower(strings.ReplaceAll(name, "_", "")) }

// allowedCalls applies the unit's filters in their order, as systemd does.
func allowedCalls(t *testing.T) map[string]bool {
	unit, err := os.ReadFile("files/edgecache.service")
	if err != nil {
		t.Fatal(err)
	}
	allowed := map[string]bool{}
	var set func(name string, allows bool)
	set = func(name string, allows bool) {
		if !strings.HasPrefix(name, "@") {
			allowed[callKey(name)] = allows
			return
		}
		group := run(t, "systemd-analyze", "syscall-filter", "--no-pager", name)
		for _, member := range regexp.MustCompile(`(?m)^ +([@\w-]+)$`).FindAllStringSubmatch(group, -1) {
			set(member[1], allows)
		}
	}
	for _, filter := range regexp.MustCompile(`(?m)^SystemCallFilter=(~?)(.*)`).FindAllStringSubmatch(string(unit), -1) {
		for name := range strings.FieldsSeq(filter[2]) {
			set(name, filter[1] == "")
		}
	}
	return allowed
}

// callNumber matches the constants by which Go and its assembly name a system call.
var callNumber = regexp.MustCompile(`\b_?SYS_(\w+)|Syscall\w*\((\w+)Trap\b`)

// kernelNames has the calls that Go names otherwise than the kernel.
var kernelNames = map[string]string{"fstatat": "newfstatat", "setittimer": "setitimer"}

// linkedCalls returns the system calls of the program and its libraries, each with one place. It
// takes the lines of source that name a call, and keeps those for which the linker has kept code.
func linkedCalls(t *testing.T) map[string]string {
	r, program := &release{repository: "../.."}, filepath.Join(t.TempDir(), "edgecache")
	inGo := func(args ...string) string {
		out, err := r.output(append([]string{"GOFLAGS=", "GOOS=linux", "GOARCH=amd64", shippedGo}, args...)...)
		if err != nil {
			t.Fatal(err)
		}
		return out
	}
	inGo("build", "-buildvcs=false", "-o", program, "./cmd/edgecache")
	table := lineTable(t, program)
	folders := map[string]string{} // by import path
	for line := range strings.Lines(inGo("list", "-buildvcs=false", "-deps", "-f", "{{.ImportPath}} {{.Dir}}", "./cmd/edgecache")) {
		path, folder, _ := strings.Cut(strings.TrimSpace(line), " ")
		folders[path] = folder
	}
	linked, version := map[string]string{}, regexp.MustCompile(`@[^/]+`)
	for file := range table.Files {
		folder := folders[filepath.Dir(version.ReplaceAllString(file, ""))]
		source, err := os.ReadFile(filepath.Join(folder, filepath.Base(file)))
		if err != nil { // the compiler has made the code up
			continue
		}
		for i, line := range strings.Split(string(source), "\n") {
			code, _, _ := strings.Cut(line, "//")
			call := callNumber.FindStringSubmatch(code)
			if call == nil {
				continue
			}
			name := callKey(call[1] + call[2])
			if name = cmp.Or(kernelNames[name], name); linked[name] != "" {
				continue
			}
			if _, caller, err := table.LineToPC(file, i+1); err == nil {
				linked[name] = caller.Name
			}
		}
	}
	return linked
}

func lineTable(t *testing.T, program string) *gosym.Table {
	file, err := elf.Open(program)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	lines, err := file.Section(".gopclntab").Data()
	if err != nil {
		t.Fatal(err)
	}
	table, err := gosym.NewTable(nil, gosym.NewLineTable(lines, file.Section(".text").Addr))
	if err != nil {
		t.Fatal(err)
	}
	return table
}
