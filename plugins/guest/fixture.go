package guest

import (
	"errors"
	"fmt"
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

// Wrongs returns an error for each result that was not expected.
func Wrongs(results []Result) (errs []error) {
	for _, r := range results {
		if r.Wrong != nil && r.Case != "" {
			errs = append(errs, fmt.Errorf("%s: %w", r.Case, r.Wrong))
		} else if r.Wrong != nil {
			errs = append(errs, r.Wrong)
		}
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
