package compiler

import (
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"runtime/debug"

	"github.com/spf13/pflag"

	"github.com/edgecache/edgecache/plugins/guest"
)

// commandName is the first argument of the child.
const commandName = "plugin-compile"

// exitDisk is the child's exit code for [guest.ErrDisk]. Go's runtime has 2.
const exitDisk = 3

// ExitIfChild does the work of the child and exits, if this process is one. A program that
// compiles calls it first in main or TestMain.
//
// The child reads the module from its standard input. It prints the bytes of memory that it took,
// or else its error. Only Go's runtime writes to its standard error.
func ExitIfChild() {
	if len(os.Args) < 2 || os.Args[1] != commandName {
		return
	}
	if err := runChild(os.Args[2:]); err != nil {
		exitWith(err)
	}
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	fmt.Println(stats.Sys) // it never falls, and unlike the peak of RSS it has nothing of the parent
	os.Exit(0)
}

func exitWith(err error) {
	fmt.Println(err)
	if errors.Is(err, guest.ErrDisk) {
		os.Exit(exitDisk)
	}
	os.Exit(1)
}

func runChild(args []string) error {
	flags := pflag.NewFlagSet(commandName, pflag.ContinueOnError)
	dir, pages := flags.String("dir", "", "for the machine code"), flags.Uint32("pages", 0, "of the module's memory")
	memory, cpu := flags.Uint64("memory", maxMemory, "in bytes"), flags.Duration("cpu", maxCPU, "time")
	if err := flags.Parse(args); err != nil {
		return err
	}
	runtime.GOMAXPROCS(min(runtime.GOMAXPROCS(0), 2)) // more would only collect garbage, at the cost of CPU time
	debug.SetMemoryLimit(int64(*memory / 4 * 3))      // the kernel's limit also counts the holes in the heap
	tooLong := func() { exitWith(fmt.Errorf("it needs more than %.0f s of CPU time; %s", cpu.Seconds(), shrink)) }
	if err := limitSelf(*memory, *cpu, tooLong); err != nil {
		return fmt.Errorf("the limits of its process: %w", err)
	}
	module, err := io.ReadAll(os.Stdin)
	if err != nil {
		return err
	}
	return guest.Compile(module, *dir, *pages)
}
