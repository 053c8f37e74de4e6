package mcp

import (
	"errors"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/registry"
)

// A state says how far the copy of the registry has come, and what is to be
// done next.
type state struct {
	mu sync.Mutex // protects the fields below

	complete bool // a scan has ended, so a name that the copy lacks does not exist
	scanning bool
	next     string   // cursor of the next page of the scan; "": the first page
	scan     uint32   // number of the scan under way, or else of the last one
	login    string   // with which that scan has begun
	scanned  proof    // of its oldest page
	missing  []string // names that the last scan has not seen, until somebody has found out why

	// confirmed is of the last question for changes: the copy is as the registry
	// was then, or newer. After a restart it is stale, because the wall clock may
	// have been set since.
	confirmed proof

	// The fields below are not restored after a restart.
	plain    bool   // the registry cannot say what changed, so only a scan can tell
	bare     bool   // the registry does not let anybody ask for deleted servers
	limit    int    // how many entries to ask for
	contacts uint64 // how often the copy was brought up to date
	tasks    [2]task
	news     chan struct{} // closed at the next news
}

// These are the tasks that keep the copy in step.
const (
	taskChanges = iota // ask for what changed
	taskScan           // read the next page of a scan
)

// A task is something that is to be done again and again.
type task struct {
	at     time.Time // when it is due
	fails  int       // in a row
	failed time.Time // when the first of them happened
	err    error     // of the last one
}

const (
	mostEntries  = 100 // on a page; the official registry allows no more
	firstPause   = time.Second
	longestPause = time.Minute
	longAgo      = 100 * 365 * 24 * time.Hour // the age of a copy that was never confirmed
)

func newState() *state { return &state{limit: mostEntries, news: make(chan struct{})} }

// confirmLocked notes that the copy has all that the registry had at a time. An
// answer that is called stale may lack changes from before that.
func (st *state) confirmLocked(p proof) {
	switch {
	case p.Stale && !st.confirmed.Asked.IsZero():
		st.confirmed.Stale, st.confirmed.Relayed = true, p.Relayed
	case p.Asked.After(st.confirmed.Asked) || st.confirmed.Stale:
		st.confirmed = p
	}
}

// ageLocked returns how long ago the copy was confirmed.
func (st *state) ageLocked() time.Duration {
	if st.confirmed.Asked.IsZero() {
		return longAgo
	}
	return st.confirmed.Age()
}

// due returns the task that is due first, and when.
func (st *state) due() (which int, at time.Time) {
	st.mu.Lock()
	defer st.mu.Unlock()
	if !st.plain && !st.confirmed.date.IsZero() && !st.tasks[taskChanges].at.After(st.tasks[taskScan].at) {
		return taskChanges, st.tasks[taskChanges].at
	}
	return taskScan, st.tasks[taskScan].at
}

// done notes the result of a task, and when it is due again. After a failure
// that is earlier, unless the registry asked for a longer pause.
func (st *state) done(which int, err error, pause time.Duration) {
	st.mu.Lock()
	defer st.mu.Unlock()
	t, now := &st.tasks[which], time.Now()
	if err == nil {
		*t = task{at: now.Add(retry.Jitter(pause, 0.1))}
		st.limit = min(2*st.limit, mostEntries)
	} else {
		if t.fails == 0 {
			t.failed = now
		}
		t.err = err
		t.fails++
		again := retry.Backoff{Min: firstPause, Max: min(pause, longestPause)}.After(t.fails)
		up, _ := errors.AsType[*registry.UpstreamError](err)
		if up != nil {
			again = max(again, up.RetryAfter)
		}
		if up == nil || up.RetryAfter == 0 { // a smaller page may be one that the registry can give in time
			st.limit = max(st.limit/2, 1)
		}
		t.at = now.Add(again)
	}
	st.announceLocked()
}

// hurry ends the pause of a task whose failure keeps the copy old, and reports whether there is one.
// A registry that throttles the node, or does not know its credentials, gets the whole pause.
func (st *state) hurry() bool {
	st.mu.Lock()
	defer st.mu.Unlock()
	t := st.decisiveLocked()
	if up, ok := errors.AsType[*registry.UpstreamError](t.err); t.fails == 0 || ok && fault.Refuses(up) {
		return false
	}
	t.at = time.Now()
	st.announceLocked()
	return true
}

// decisiveLocked returns the task that shows whether the registry answers.
func (st *state) decisiveLocked() *task {
	if st.plain || !st.complete && st.tasks[taskChanges].fails == 0 {
		return &st.tasks[taskScan]
	}
	return &st.tasks[taskChanges]
}

// announce wakes all who wait for news.
func (st *state) announce() {
	st.mu.Lock()
	defer st.mu.Unlock()
	st.announceLocked()
}

func (st *state) announceLocked() {
	close(st.news)
	st.news = make(chan struct{})
}

// pausing returns the last error of a task that must not be tried again yet.
func (st *state) pausing(which int) error {
	st.mu.Lock()
	defer st.mu.Unlock()
	if t := &st.tasks[which]; t.fails > 0 && time.Now().Before(t.at) {
		return t.err
	}
	return nil
}

// A view is what a state says at one moment.
type view struct {
	complete, plain bool
	evidence        registry.Evidence
	age             time.Duration
	contacts        uint64
	failed          time.Time // since when the registry cannot be asked; zero: it can
	err             error     // why
	news            <-chan struct{}
}

func (st *state) view() view {
	st.mu.Lock()
	defer st.mu.Unlock()
	v := view{complete: st.complete, plain: st.plain, evidence: st.confirmed.Evidence, age: st.ageLocked(), contacts: st.contacts, news: st.news}
	if t := st.decisiveLocked(); t.fails > 0 {
		v.failed, v.err = t.failed, t.err
	}
	return v
}
