package main

import (
	"fmt"
	"io"
	"strings"
)

// failureLines is how much of a failed package's output is repeated, from each end.
const failureLines = 20

// failures repeats the output of the packages that have failed in the events below the folders.
// A long log often loses its middle, and with that the only report of a rare failure.
func failures(out io.Writer, folders []string) error {
	var text strings.Builder
	p := &printer{out: &text, held: map[string][]event{}}
	return readFolders(folders, func(e event, tier string) {
		text.Reset()
		p.take(e)
		if e.Action != "fail" || e.Test != "" {
			return
		}
		fmt.Fprintf(out, "=== failed in %s: %s\n", tier, e.Package)
		lines := strings.Split(strings.TrimSuffix(text.String(), "\n"), "\n")
		for i, line := range lines {
			atAnEnd := i < failureLines || i >= len(lines)-failureLines
			if atAnEnd || strings.HasPrefix(line, "--- FAIL") {
				fmt.Fprintf(out, "%.300s\n", line)
			} else if i == failureLines {
				fmt.Fprintln(out, "…")
			}
		}
	})
}
