package cli

import (
	"regexp"
	"strings"

	"github.com/spf13/cobra"
)

var plainWord = regexp.MustCompile(`^[\w./:@%+,=-]+$`)

// ForShell returns a word in a form that can be pasted into a shell.
func ForShell(word string) string {
	if plainWord.MatchString(word) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}

// GivenFlags returns the flags that the next command needs as well, each behind a space.
func GivenFlags(cmd *cobra.Command, names ...string) (flags string) {
	for _, name := range names {
		if f := cmd.Flags().Lookup(name); f != nil && f.Changed {
			flags += " --" + name + " " + ForShell(f.Value.String())
		}
	}
	return flags
}
