package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// These and [registry.CompileTime] limit the child process that compiles a
// module. No check can foresee how much a module needs. If it is too much, the
// child process ends, and not the node.
const (
	compileCPU    = time.Minute // only Linux limits this
	compileMemory = 4 << 30     // bytes of address space
)

// compileCommandName is the name of the command that the node runs as a child
// process.
const compileCommandName = "plugin-compile"

// compileInChild is a [guest.Compiler] that runs this program in a child
// process.
func compileInChild(module, cacheDir string, pages uint32) error {
	self, err := executable()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), registry.CompileTime)
	defer cancel()
	child := exec.CommandContext(ctx, self, compileCommandName, module, cacheDir, strconv.FormatUint(uint64(pages), 10))
	var said bytes.Buffer
	child.Stderr = &said
	switch err := child.Run(); {
	case ctx.Err() != nil:
		return fmt.Errorf("it did not end within %s", registry.CompileTime)
	case err != nil && usedUp(child.ProcessState):
		return fmt.Errorf("it needed more than %s of processor time", compileCPU)
	case err != nil:
		first, _, _ := bytes.Cut(bytes.TrimSpace(said.Bytes()), []byte("\n"))
		return fmt.Errorf("%w: %s", err, first)
	}
	return nil
}

// usedUp reports whether a process ended at its limit of processor time. The kernel
// counts that a little differently from what it reports.
func usedUp(p *os.ProcessState) bool {
	return p != nil && p.UserTime()+p.SystemTime() > compileCPU-time.Second
}

// executable returns the path of the program that is running, even if the file
// has been replaced since.
func executable() (string, error) {
	if runtime.GOOS == "linux" {
		return "/proc/self/exe", nil
	}
	return os.Executable()
}

// compileCommand is what the child process runs.
func compileCommand() *cobra.Command {
	return &cobra.Command{
		Use:    compileCommandName + " MODULE DIR PAGES",
		Hidden: true,
		Args:   cobra.ExactArgs(3),
		RunE: func(_ *cobra.Command, args []string) error {
			pages, err := strconv.ParseUint(args[2], 10, 32)
			if err != nil {
				return errors.New("PAGES: a number expected")
			}
			if err := limitSelf(compileMemory, compileCPU); err != nil {
				return err
			}
			return guest.Compile(args[0], args[1], uint32(pages))
		},
	}
}
