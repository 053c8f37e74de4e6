package term

import (
	"fmt"

	"github.com/spf13/cobra"
)

// A UsageError is a mistake in the command line, which has an exit code of its own.
type UsageError struct {
	Command string
	Err     error
}

func (e *UsageError) Error() string { return fmt.Sprintf("%v; see %s --help", e.Err, e.Command) }
func (e *UsageError) Unwrap() error { return e.Err }

// Usage returns a [UsageError] for a mistake in the call of a command.
func Usage(cmd *cobra.Command, err error) error { return &UsageError{cmd.CommandPath(), err} }

// Args makes the errors of a check of arguments usage errors.
func Args(check cobra.PositionalArgs) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if err := check(cmd, args); err != nil {
			return Usage(cmd, err)
		}
		return nil
	}
}
