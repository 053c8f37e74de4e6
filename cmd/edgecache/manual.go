//go:build manual

package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
)

// main writes the manual pages of all commands, and the completions for shells,
// into a directory: `go run -tags manual ./cmd/edgecache DIRECTORY`. The program
// that users get does neither need this code nor have it. SOURCE_DATE_EPOCH is
// the date on the pages.
func main() {
	if err := writeManual(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "manual:", err)
		os.Exit(cli.ExitFailed)
	}
}

func writeManual(args []string) error {
	if len(args) != 1 {
		return fmt.Errorf("%d arguments; one expected, the directory to write to", len(args))
	}
	seconds, err := strconv.ParseInt(os.Getenv("SOURCE_DATE_EPOCH"), 10, 64)
	if err != nil {
		return fmt.Errorf("SOURCE_DATE_EPOCH: %w", err)
	}
	date := time.Unix(seconds, 0).UTC()
	root := rootCommand(&cli.Globals{Stdout: io.Discard, Stderr: io.Discard, Unquoted: io.Discard})
	root.DisableAutoGenTag = true
	root.InitDefaultCompletionCmd()
	header := doc.GenManHeader{Section: "1", Source: "edgecache " + version(), Manual: "edgecache", Date: &date}
	return errors.Join(doc.GenManTree(root, &header, args[0]), writeCompletions(root, args[0]))
}

// writeCompletions writes what `edgecache completion` prints for each shell. The
// files have the names that the shells look for.
func writeCompletions(root *cobra.Command, dir string) error {
	return errors.Join(
		root.GenBashCompletionFileV2(filepath.Join(dir, "edgecache"), true),
		root.GenZshCompletionFile(filepath.Join(dir, "_edgecache")),
		root.GenFishCompletionFile(filepath.Join(dir, "edgecache.fish"), true),
		root.GenPowerShellCompletionFileWithDesc(filepath.Join(dir, "edgecache.ps1")),
	)
}
