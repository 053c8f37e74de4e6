package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"syscall"

	seccomp "github.com/elastic/go-seccomp-bpf"
	"github.com/elastic/go-seccomp-bpf/arch"
)

// unitPath is the unit of the packages. Its filter is applied without systemd, which does not run in a container.
const unitPath = "../scripts/dist/files/edgecache.service"

func underUnit(ctx context.Context, _ *bench) ([]string, error) {
	if _, err := exec.LookPath("systemd-analyze"); err != nil {
		return nil, missing("systemd-analyze", "it is in Debian's package systemd")
	}
	unit, err := os.ReadFile(unitPath)
	if err != nil {
		return nil, err
	}
	calls, err := allowedCalls(string(unit), func(group string) ([]byte, error) {
		return exec.CommandContext(ctx, "systemd-analyze", "syscall-filter", "--no-pager", group).Output()
	})
	if err != nil {
		return nil, err
	}
	self, err := os.Executable()
	return []string{self, "filtered", strings.Join(calls, ",")}, err
}

var (
	filterLine  = regexp.MustCompile(`(?m)^SystemCallFilter=(~?)(.*)`)
	groupMember = regexp.MustCompile(`(?m)^ +([@\w-]+)$`)
)

// allowedCalls applies a unit's filters in their order, as systemd does. list returns what systemd-analyze prints of a group.
func allowedCalls(unit string, list func(group string) ([]byte, error)) ([]string, error) {
	allowed := map[string]bool{}
	var set func(name string, allows bool) error
	set = func(name string, allows bool) error {
		if !strings.HasPrefix(name, "@") {
			allowed[name] = allows
			return nil
		}
		members, err := list(name)
		for _, member := range groupMember.FindAllSubmatch(members, -1) {
			err = errors.Join(err, set(string(member[1]), allows))
		}
		return err
	}
	for _, filter := range filterLine.FindAllStringSubmatch(unit, -1) {
		for name := range strings.FieldsSeq(filter[2]) {
			if err := set(name, filter[1] == ""); err != nil {
				return nil, fmt.Errorf("SystemCallFilter %s: %w", name, err)
			}
		}
	}
	maps.DeleteFunc(allowed, func(_ string, allows bool) bool { return !allows })
	return slices.Sorted(maps.Keys(allowed)), nil
}

// execFiltered takes a list of system calls and a command, and becomes that command. All other calls fail with EPERM.
func execFiltered(_ context.Context, args []string) error {
	if len(args) < 2 {
		return errors.New("system calls with commas, and a command expected")
	}
	machine, err := arch.GetInfo("")
	if err != nil {
		return err
	}
	calls := slices.DeleteFunc(strings.Split(args[0], ","), func(name string) bool {
		_, exists := machine.SyscallNames[name] // systemd's groups have the calls of all architectures
		return !exists
	})
	policy := seccomp.Policy{DefaultAction: seccomp.ActionErrno, Syscalls: []seccomp.SyscallGroup{{Action: seccomp.ActionAllow, Names: calls}}}
	if err := seccomp.LoadFilter(seccomp.Filter{NoNewPrivs: true, Flag: seccomp.FilterFlagTSync, Policy: policy}); err != nil {
		return err
	}
	return syscall.Exec(args[1], args[1:], os.Environ())
}
