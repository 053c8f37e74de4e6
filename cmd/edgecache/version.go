package main

import (
	"fmt"
	"io"
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/term"
	"github.com/edgecache/edgecache/internal/model/releases"
)

// release is set by the linker in released builds.
var release string

func version() string {
	if release != "" {
		return release
	}
	info, _ := debug.ReadBuildInfo() // nil if there is none
	return releases.OfBuild(info)
}

func versionLine() string {
	return fmt.Sprintf("edgecache %s %s %s/%s\n", version(), strings.TrimPrefix(runtime.Version(), "go"), runtime.GOOS, runtime.GOARCH)
}

func versionCommand(g *globals) *cobra.Command {
	return &cobra.Command{
		Use:     "version",
		Short:   "Print the version",
		Example: "  edgecache version",
		Args:    term.Args(noArguments),
		RunE:    func(*cobra.Command, []string) error { return g.printVersion() },
	}
}

func (g *globals) printVersion() error {
	_, err := io.WriteString(g.stdout, versionLine())
	return err
}
