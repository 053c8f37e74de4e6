package edgecache

import (
	"errors"
	"strconv"
	"time"
)

const (
	inputInterval = 4

	commitComplete = 1
)

// A Watch stays connected to the registry, and reports each change at once. Package
// stream registers the function that gets one.
//
// That function subscribes to changes, reports all names, and calls [Watch.Complete].
// From then on it reports each change and calls [Watch.Commit]. It runs in an instance
// of its own, and returns only when something has failed. The host then starts it again
// in a new instance, so it needs no code to reconnect.
type Watch struct {
	// Interval is the registry's `poll`. After that long without a change, ask the
	// registry for a sign of life, and call Commit when it has come.
	Interval time.Duration

	changes Poll
}

// Upsert reports the present record of a name, as JSON.
func (w *Watch) Upsert(name string, record []byte) { w.changes.Upsert(name, record) }

// Delete reports that a name is gone.
func (w *Watch) Delete(name string) { w.changes.Delete(name) }

// Invalidate reports that a name has changed. The host will look it up.
func (w *Watch) Invalidate(name string) { w.changes.Invalidate(name) }

// Again starts over: report all names after it, and call Complete.
func (w *Watch) Again() { w.changes.Again() }

// Complete commits, and says that the names reported since the start, or since Again,
// are all that the registry has.
func (w *Watch) Complete() error { return w.commit(commitComplete) }

// Commit passes on what was reported. After Complete, it also promises that every change
// is reported that the registry had made when it last sent something. So a commit without
// changes is a heartbeat, which keeps all names fresh. After 90 s without a commit, the
// host ends the watch. If Commit returns an error, the watch must return.
func (w *Watch) Commit() error { return w.commit(0) }

func (w *Watch) commit(flags int32) error {
	if w.changes.refused == nil {
		w.changes.keep(hostCommit(flags), "the commit", "")
	}
	return w.changes.refused
}

// ServeWatch implements ec_watch, for package stream. Adapters do not call it.
func ServeWatch(watch func(*Watch) error) int32 {
	if watch == nil {
		return int32(ErrUnsupported)
	}
	defer endCall()
	text, _ := input(inputInterval)
	ms, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return fail(Failed(ErrInvalid, "the host gives the watch the interval %q: milliseconds expected", text))
	}
	if err = watch(&Watch{Interval: time.Duration(ms) * time.Millisecond}); err == nil {
		err = errors.New("the watch returned without an error")
	}
	return fail(err)
}
