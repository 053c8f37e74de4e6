package main

import (
	"fmt"
	"io"
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/internal/cli/term"
)

// release is set by the linker in released builds.
var release string

// version returns the version of a released build. For other builds it returns
// the revision in the repository or, after `go install`, the version of the
// module.
func version() string {
	if release != "" {
		return release
	}
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return "devel"
	}
	revision, dirty := "", ""
	for _, s := range info.Settings {
		switch {
		case s.Key == "vcs.revision":
			revision = s.Value
		case s.Key == "vcs.modified" && s.Value == "true":
			dirty = "-dirty"
		}
	}
	if revision == "" {
		return fetched(info.Main.Version)
	}
	return "devel-" + revision[:min(len(revision), 12)] + dirty
}

// fetched returns the version of a program that `go install` has built.
func fetched(version string) string {
	if version == "" || version == "(devel)" {
		return "devel"
	}
	return version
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
