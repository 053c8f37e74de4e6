package guest

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// A Result is what one case of a fixture has given.
type Result struct {
	Case   string // "": the start of the plugin
	Answer any    // as the YAML of a case would expect it
	Failed bool   // the plugin gave no answer, and the case does not expect that
	Wrong  error  // nil: the case has passed

	Notices []registry.PluginLine // of the start: those of the whole fixture
}

// CaseName returns the name of the case at an index of its fixture. One without a name gets its number.
func CaseName(name string, index int) string { return cmp.Or(name, fmt.Sprint("#", index+1)) }

// Wrongs returns an error for each failure in the results of a fixture, which begin with that of the start.
// One mistake often fails many cases alike, so a failure comes once, with the names of all its cases.
func Wrongs(results []Result) (errs []error) {
	named, cases := map[string]int{}, map[string][]string{}
	for _, r := range results {
		named[r.Case]++
	}
	for i, r := range results {
		name := r.Case
		if name != "" && named[name] > 1 {
			name += " (" + CaseName("", i-1) + ")"
		}
		for _, err := range distinct(r.Wrong) {
			text := err.Error()
			if cases[text] == nil {
				errs = append(errs, err)
			}
			cases[text] = append(cases[text], name)
		}
	}
	for i, err := range errs {
		if names := slices.DeleteFunc(cases[err.Error()], func(name string) bool { return name == "" }); len(names) > 0 {
			errs[i] = fmt.Errorf("%s: %w", strings.Join(names, ", "), err)
		}
	}
	return errs
}

// distinct returns the errors that were joined in err, without those that another one repeats.
// A plugin may try a wrong request again, and its own error often quotes that of the fixture.
func distinct(err error) (errs []error) {
	repeats := func(a, b error) bool { return strings.HasSuffix(": "+a.Error(), ": "+b.Error()) }
	for _, part := range joinedIn(err) {
		if !slices.ContainsFunc(errs, func(kept error) bool { return repeats(kept, part) }) {
			errs = append(slices.DeleteFunc(errs, func(kept error) bool { return repeats(part, kept) }), part)
		}
	}
	return errs
}

// joinedIn undoes errors.Join. An error with several %w stays whole, since it has a text of its own.
func joinedIn(err error) (errs []error) {
	if err == nil {
		return nil
	}
	joined, ok := err.(interface{ Unwrap() []error })
	if !ok || fmt.Sprint(errors.Join(joined.Unwrap()...)) != err.Error() {
		return []error{err}
	}
	for _, part := range joined.Unwrap() {
		errs = append(errs, joinedIn(part)...)
	}
	return errs
}

// StartResult judges the start of a plugin, which ended with err. refusal is a part of
// the error that the fixture expects, or "".
func StartResult(err error, refusal string) Result {
	r := Result{Failed: err != nil && refusal == "", Wrong: err}
	if err != nil {
		r.Answer = map[string]string{"init": err.Error()}
	}
	if refusal != "" {
		r.Case, r.Wrong = "the configuration", WantError(err, refusal)
	}
	return r
}

// ParseNow reads the time in a fixture, and returns it in Unix milliseconds. It
// returns 0 if there is none.
func ParseNow(text string) (ms int64, err error) {
	if text == "" {
		return 0, nil
	}
	now, err := time.Parse(time.RFC3339, text)
	if err != nil || now.UnixMilli() == 0 {
		return 0, fmt.Errorf("now: %q: a time as in 2026-01-31T12:00:30Z expected", text)
	}
	return now.UnixMilli(), nil
}

// WantError checks an error that a fixture expects. If err does not contain
// text, it returns an error that says so.
func WantError(err error, text string) error {
	if err == nil {
		err = errors.New("no error")
	} else if strings.Contains(err.Error(), text) {
		return nil
	}
	return fmt.Errorf("%w, want an error that has %q", err, text)
}
