package cli

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/edgecache/edgecache/internal/base/suggest"
	"github.com/edgecache/edgecache/internal/base/term"
)

// NoCommand returns an error for a command that does not exist. It suggests
// commands with similar names.
func NoCommand(root *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	err := fmt.Errorf("unknown command %q", args[0])
	if slices.Contains([]string{"stop", "restart", "shutdown", "quit"}, args[0]) {
		return fmt.Errorf("%w; SIGTERM or Ctrl-C stops a node", err)
	}
	root.SuggestionsMinimumDistance = 2
	near := root.SuggestionsFor(args[0])
	for _, c := range root.Commands() {
		if slices.Contains(c.SuggestFor, args[0]) { // validate is spelled much like invalidate, but means check
			near = []string{c.Name()}
		}
	}
	if len(near) > 0 {
		err = fmt.Errorf("%w; did you mean %s?", err, strings.Join(near, " or "))
	}
	return err
}

// NoArguments returns an error if there is an argument. It suggests the flag that takes it.
func NoArguments(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	flag := ""
	if strings.Contains(args[0], "://") {
		flag = firstFlag(cmd, "url", "origin", "address")
	} else if cmd.Flags().Lookup("set") != nil {
		flag = "config"
	}
	if flag == "" {
		return fmt.Errorf("%q: no argument expected", args[0])
	}
	return fmt.Errorf("%q: no argument expected; did you mean --%s %[1]s?", args[0], flag)
}

// FlagError adds to the error for an unknown flag what was probably meant.
func FlagError(cmd *cobra.Command, err error) error {
	if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok {
		if meant := meantFlag(cmd, unknown.GetSpecifiedName()); meant != "" {
			err = fmt.Errorf("%w; did you mean --%s?", err, meant)
		}
	}
	return term.Usage(cmd, err)
}

// shortFlags has what a letter means in other programs, such as wrk and oha.
var shortFlags = map[string][]string{
	"c": {"connections", "config"}, "f": {"from", "config"}, "d": {"for"}, "z": {"for"}, "t": {"threads"}, "R": {"rate"}, "q": {"rate"},
	"H": {"header"},
}

func meantFlag(cmd *cobra.Command, typed string) string {
	if len(typed) == 1 {
		return firstFlag(cmd, shortFlags[typed]...)
	}
	var known []string
	asValue := ""
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if !f.Hidden {
			known = append(known, f.Name)
		}
		if slices.Contains(choicesOf(cmd, f.Name), typed) {
			asValue = f.Name + " " + typed
		}
	})
	if asValue != "" {
		return asValue
	}
	return suggest.Setting(typed, known)
}

// firstFlag returns the first of the names that is a flag of the command, or "".
func firstFlag(cmd *cobra.Command, names ...string) string {
	for _, name := range names {
		if cmd.Flags().Lookup(name) != nil {
			return name
		}
	}
	return ""
}
