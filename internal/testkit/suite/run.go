package suite

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

// A Verdict says how a row has ended.
type Verdict string

const (
	Passed   Verdict = "ok"
	Skipped  Verdict = "skipped"
	Unsteady Verdict = "unsteady" // it has failed beside other rows, and passed alone
	Failed   Verdict = "FAILED"
)

// A Row is a subtest that may fail merely because other rows take the processor.
type Row struct {
	Name    string
	Play    func(testing.TB) // must begin from nothing each time
	Verdict Verdict

	first *attempt // has failed, and awaits its repeat
}

// Try plays the row for the first time. Unless it finds something [Wrong], a failure is held
// back until [Repeat]. Several rows may be tried at once.
func (r *Row) Try(t *testing.T) {
	a := new(attempt)
	r.run(t, r.Name, func(t testing.TB) {
		a.TB = t
		r.Play(a)
	})
	if r.Verdict != Failed && a.failed {
		r.Verdict, r.first = Failed, a
	}
}

func (r *Row) run(t *testing.T, name string, play func(testing.TB)) {
	r.Verdict = Skipped
	if !t.Run(name, func(t *testing.T) { play(t); r.Verdict = Passed }) {
		r.Verdict = Failed
	}
}

// RepeatTime is how long a suite goes on repeating. A real fault can fail hundreds of rows, and each takes minutes.
const RepeatTime = 15 * time.Minute

// logFolder is the environment variable in which scripts/go-test names the folder of the tier.
const logFolder = "EDGECACHE_TEST_LOGS"

// Repeat plays each row whose failure was held back once more, alone and in the given order. Rows
// whose turn comes after the limit fail. It returns a line for each row that is unsteady or has
// failed, which .ci/run takes into its summary.
func Repeat(t *testing.T, limit time.Duration, rows []*Row) (summary string) {
	began := time.Now()
	for _, r := range rows {
		first := ""
		if r.first != nil {
			first = fmt.Sprintf(": at first %.200q; the log is %s", strings.TrimSpace(r.first.cause), r.keepLog(t))
			if time.Since(began) < limit {
				r.repeat(t)
			} else {
				t.Errorf("%s is not repeated, because repeats have taken %s: %s", r.Name, limit, r.first.cause)
			}
		}
		if r.Verdict == Failed || r.Verdict == Unsteady {
			summary += fmt.Sprintf("%s %s/%s%s\n", r.Verdict, t.Name(), r.Name, first)
		}
	}
	return summary
}

func (r *Row) repeat(t *testing.T) {
	switch r.run(t, r.Name+"-alone", r.Play); r.Verdict {
	case Passed:
		r.Verdict = Unsteady
	case Skipped:
		r.Verdict = Failed
		t.Errorf("%s has failed, and its repeat was skipped: %s", r.Name, r.first.cause)
	}
}

func (r *Row) keepLog(t *testing.T) (path string) {
	name := regexp.MustCompile(`[^\w.]+`).ReplaceAllString(r.Name, "-")
	path = filepath.Join(cmp.Or(os.Getenv(logFolder), os.TempDir()), name+".log")
	if err := os.WriteFile(path, []byte(r.first.log.String()), 0o644); err != nil {
		t.Error(err)
	}
	return path
}
