// Package doctor looks at a machine for what makes nodes fail in practice:
// ports, disks, limits, clocks and certificates. Each check only reads, apart
// from a small file that times the disk, and is gone afterwards.
package doctor

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"
)

// A Finding is one thing that is not as it should be, and how to mend it.
type Finding struct {
	Wrong bool   `json:"wrong"` // false: it may be on purpose
	What  string `json:"what"`
	Mend  string `json:"mend"`
}

// A Report has what a check found.
type Report struct {
	Subject  string    `json:"subject"`
	Seen     string    `json:"seen"` // what was looked at, in a few words
	Findings []Finding `json:"findings"`
}

// Wrong reports whether something is wrong.
func (r *Report) Wrong() bool {
	for _, f := range r.Findings {
		if f.Wrong {
			return true
		}
	}
	return false
}

// A Check looks at one subject, and writes down what it finds.
type Check struct {
	Subject string
	Look    func(ctx context.Context, n *Notes)
	// SlowIfBusy says that the check only asks the kernel. If it is late, nothing
	// hangs, but the machine has much to do.
	SlowIfBusy bool
	Limit      time.Duration // 0: that of [Run]
}

// Notes are what a check has found so far. They are safe for concurrent use, so
// that those of a check that hangs can be read.
type Notes struct {
	mu     sync.Mutex // protects report
	report Report
}

// Wrong notes something that makes a node fail.
func (n *Notes) Wrong(mend, what string, args ...any) { n.add(true, mend, what, args) }

// Doubt notes something that may be on purpose, or does harm only at times.
func (n *Notes) Doubt(mend, what string, args ...any) { n.add(false, mend, what, args) }

func (n *Notes) add(wrong bool, mend, what string, args []any) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.report.Findings = append(n.report.Findings, Finding{wrong, fmt.Sprintf(what, args...), mend})
}

// Saw adds to what was looked at.
func (n *Notes) Saw(what string, args ...any) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.report.Seen != "" {
		n.report.Seen += ", "
	}
	n.report.Seen += fmt.Sprintf(what, args...)
}

// Report returns a copy of the notes.
func (n *Notes) Report() Report {
	n.mu.Lock()
	defer n.mu.Unlock()
	r := n.report
	r.Findings = append([]Finding{}, r.Findings...) // not nil, which would be null in JSON
	return r
}

// Run runs the checks side by side, and returns their reports in the same order.
// A check that has not ended within the limit is left behind, and costs the
// others nothing.
func Run(ctx context.Context, checks []Check, limit time.Duration) []Report {
	began := time.Now()
	notes, ended := make([]*Notes, len(checks)), make([]chan struct{}, len(checks))
	for i, c := range checks {
		notes[i], ended[i] = &Notes{report: Report{Subject: c.Subject}}, make(chan struct{})
		go func() {
			defer close(ended[i])
			ctx, cancel := context.WithTimeout(ctx, cmp.Or(c.Limit, limit))
			defer cancel()
			c.Look(ctx, notes[i])
		}()
	}
	reports := make([]Report, len(checks))
	for i := range checks {
		limit := cmp.Or(checks[i].Limit, limit)
		select {
		case <-ended[i]:
		case <-time.After(limit + grace - time.Since(began)):
			select {
			case <-ended[i]: // both had happened
			default:
				checks[i].noteLate(notes[i], limit)
			}
		}
		reports[i] = notes[i].Report()
	}
	return reports
}

func (c Check) noteLate(n *Notes, limit time.Duration) {
	const late = "this check did not end within %s"
	if c.SlowIfBusy {
		n.Doubt("run doctor again when this machine is less busy", late, limit)
		return
	}
	n.Wrong("something that it asks hangs, such as a network file system: look at the system's log", late, limit)
}

// grace is how long a check may take to end after its context has.
const grace = 500 * time.Millisecond
