package guest

import (
	"errors"
	"fmt"
	"regexp"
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

// thrownAt matches how the error of a script begins, after the code of a handler: with its place, and its
// type if that is a standard one. A script may give its errors any other name.
var thrownAt = regexp.MustCompile(`^(?:[A-Z_]+: )?([\w./@-]+\.[cm]?[jt]sx?:\d+:\d+(?:: (?:Type|Range|Reference|Syntax|URI|Internal)?Error\b)?)`)

// Outline describes a failure without the guest's message, which may quote a client's request.
func (f *Failure) Outline() string {
	text := f.Kind
	if found := thrownAt.FindStringSubmatch(f.Reason()); found != nil {
		text += ": " + found[1]
	}
	return text + "; its message may quote the request, and is not shown"
}

// explain returns the error of a call, in words for the plugin's author.
func (i *Instance) explain(err error) error {
	reason, stack, _ := strings.Cut(err.Error(), "\n")
	if e, ok := errors.AsType[exit](err); ok {
		return Fail("exit", withPlace(withWords(e, i.lastWords()), stack))
	}
	if f := i.overrun(err); f != nil {
		return f
	}
	reason = strings.TrimSuffix(strings.TrimPrefix(reason, "wasm error: "), " (recovered by wazero)")
	// The words come before the place, because a status shows only the beginning of the first line.
	return Fail("trap", withPlace(withWords(errors.New("trap: "+i.inWords(reason)), i.lastWords()), stack))
}

// withPlace adds the functions of wazero's stack trace to the line of an error.
func withPlace(err error, stack string) error {
	if names := functionsIn(stack); len(names) > 0 {
		return fmt.Errorf("%w; in %s", err, strings.Join(names, " < "))
	}
	return err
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
