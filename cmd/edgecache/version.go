package main

import (
	"fmt"
	"io"
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/internal/base/term"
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

func versionCommand(g *cli.Globals) *cobra.Command {
	return &cobra.Command{
		Use:     "version",
		Short:   "Print the version",
		Example: "  edgecache version",
		Args:    term.Args(cli.NoArguments),
		RunE:    func(*cobra.Command, []string) error { return printVersion(g) },
	}
}

func printVersion(g *cli.Globals) error {
	_, err := io.WriteString(g.Stdout, versionLine())
	return err
}
