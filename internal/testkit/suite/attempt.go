package suite

import (
	"cmp"
	"fmt"
	"strings"
	"sync"
	"testing"
)

// An attempt records the failures of a subtest without failing it, because package testing
// cannot take a failure back. A fatal one ends the subtest as a skip.
type attempt struct {
	testing.TB

	mu     sync.Mutex // protects the fields below
	failed bool
	cause  string // the first error
	log    strings.Builder
}

// Wrong fails a row for good. It is for a wrong answer or a leak, which no lack of processor
// time excuses, and which a race may show only once.
func Wrong(t testing.TB, findings ...string) {
	if a, ok := t.(*attempt); ok {
		t = a.TB
	}
	t.Helper()
	const maxShown = 10
	for _, finding := range findings[:min(len(findings), maxShown)] {
		t.Error(finding)
	}
}

func (a *attempt) record(isError bool, text string) {
	a.Helper()
	text = strings.TrimSuffix(text, "\n")
	a.TB.Log(text)
	a.mu.Lock()
	defer a.mu.Unlock()
	a.log.WriteString(text + "\n")
	if isError {
		a.failed, a.cause = true, cmp.Or(a.cause, text)
	}
}

func (a *attempt) Failed() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.failed || a.TB.Failed()
}

func (a *attempt) Log(args ...any)              { a.Helper(); a.record(false, fmt.Sprintln(args...)) }
func (a *attempt) Logf(f string, args ...any)   { a.Helper(); a.record(false, fmt.Sprintf(f, args...)) }
func (a *attempt) Error(args ...any)            { a.Helper(); a.record(true, fmt.Sprintln(args...)) }
func (a *attempt) Errorf(f string, args ...any) { a.Helper(); a.record(true, fmt.Sprintf(f, args...)) }
func (a *attempt) Fatal(args ...any)            { a.Helper(); a.Error(args...); a.SkipNow() }
func (a *attempt) Fatalf(f string, args ...any) { a.Helper(); a.Errorf(f, args...); a.SkipNow() }
