package guest

import (
	"errors"
	"fmt"
	"strings"
)

// A Failure is an error of a guest, with a text for the plugin's author.
type Failure struct {
	Kind string // fuel, trap, exit, verdict, guest, frame, busy, broken, output, deadline
	Err  error

	replay *Replay // nil: the call cannot be repeated
}

// Fail returns a failure of this kind.
func Fail(kind string, err error) *Failure { return &Failure{Kind: kind, Err: err} }

func (f *Failure) Error() string { return f.Err.Error() }

func (f *Failure) Unwrap() error { return f.Err }

// explain returns the error of a call, in words for the plugin's author.
func (i *Instance) explain(err error) error {
	if e, ok := errors.AsType[exit](err); ok {
		return Fail("exit", withWords(e, i.lastWords()))
	}
	if f := i.overrun(err); f != nil {
		return f
	}
	reason, stack, _ := strings.Cut(err.Error(), "\n")
	reason = strings.TrimSuffix(strings.TrimPrefix(reason, "wasm error: "), " (recovered by wazero)")
	// The words come before the place, because a status shows only the beginning of the first line.
	trap := withWords(errors.New("trap: "+reason), i.lastWords())
	if names := functionsIn(stack); len(names) > 0 {
		trap = fmt.Errorf("%w; in %s", trap, strings.Join(names, " < "))
	}
	return Fail("trap", trap)
}

// withWords adds a guest's last words, which may be nil, to the line of an error.
func withWords(err, words error) error {
	if words == nil {
		return err
	}
	return fmt.Errorf("%w; %w", err, words)
}

// WordsOf returns the text that a guest gave for its failure, or says that
// there is none.
func WordsOf(said string) string {
	if said == "" {
		return "error_set was not called"
	}
	return said
}
