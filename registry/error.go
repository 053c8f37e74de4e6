package registry

import (
	"errors"
	"fmt"
	"strings"
	"time"
)

// These are the errors of a [Source].
var (
	// ErrNotFound means that the registry answered and has no such name. A
	// source never returns it for an outage.
	ErrNotFound = errors.New("not found")
	// ErrDeleted is an ErrNotFound for a name that somebody deleted or turned
	// off. The engine believes it at once, while it waits for several answers
	// before it believes that a name has just vanished.
	ErrDeleted = fmt.Errorf("%w: it was withdrawn", ErrNotFound)
	// ErrNotModified means that the registry confirmed the caller's record.
	ErrNotModified = errors.New("not modified")
	// ErrIncomplete comes with a list that has only some of the names.
	ErrIncomplete = errors.New("the list of names is not complete")
)

// A NotModified is [ErrNotModified] with new wishes of the registry for caches.
// A wish that is not set stays as it was.
type NotModified struct{ Wishes Freshness }

func (e *NotModified) Error() string { return ErrNotModified.Error() }

// Is makes the error match [ErrNotModified].
func (e *NotModified) Is(target error) bool { return target == ErrNotModified }

// These are the errors of a lookup.
var (
	ErrRegistryFailed  = errors.New("registry failed")    // and nothing usable is cached
	ErrRegistryTimeout = errors.New("registry timed out") // and nothing usable is cached
	ErrTooOld          = errors.New("answer too old")     // max_age could not be met
	ErrNotCached       = errors.New("not cached")         // only-if-cached and nothing here
	ErrNotReady        = errors.New("nothing loaded yet") // of name lists
	ErrNoRegistry      = errors.New("no such registry")
	ErrNoDocument      = errors.New("record has no document")
	ErrUnsynced        = errors.New("node is not synced") // policy refuse
	ErrNotDurable      = errors.New("applied, but not on this disk")
	ErrNotPassedOn     = errors.New("in force on this leaf only")
	ErrDenied          = errors.New("denied by a filter")
	ErrFilterFailed    = errors.New("filter failed")
)

// ErrRateLimited is the error of a lookup that did not ask a registry, because
// at the configured rate its turn would have come too late. Like every error
// that leaves a lookup without an answer, it matches [ErrRegistryFailed].
var ErrRateLimited error = rateLimited{}

type rateLimited struct{}

func (rateLimited) Error() string { return "too many calls wait for the registry" }

func (rateLimited) Is(target error) bool { return target == ErrRegistryFailed }

// An UpstreamError says that a registry failed to answer. It never means that a
// name does not exist.
type UpstreamError struct {
	Registry   string
	Status     int           // HTTP status, 0 if the registry sent none
	RetryAfter time.Duration // what the registry asked for, 0 if nothing
	Timeout    bool
	Harmless   bool // the error says nothing about the registry's condition, so the breaker does not count it
	NameOnly   bool // the registry answered, and only its answer for this name cannot be read
	NotHTTP    bool // Status only stands for an error of another protocol, so the text leaves it out
	Err        error
}

func (e *UpstreamError) Error() string {
	cause := fmt.Sprint(e.Err)
	if status := fmt.Sprint("HTTP status ", e.Status); e.Status != 0 && !e.NotHTTP && !strings.Contains(cause, status) {
		cause = status + ": " + cause
	}
	return "registry " + e.Registry + ": " + cause
}

func (e *UpstreamError) Unwrap() error { return e.Err }

// An Outcome is the result of one registry in a lookup through several.
type Outcome struct {
	Registry string
	Outcome  string // "found", "absent" or "down"
	Err      error  // of "down"
	Listed   bool   // of "down": the node knows that it has the name, by a record, its last list or its option warm
}

// A LookupError is the failure of a lookup: Err is one of the sentinels above.
type LookupError struct {
	Name       string
	Err        error
	Registries []Outcome
	RetryAfter time.Duration // until the next recheck of a failed registry, the earliest if there are several; 0 unknown
}

func (e *LookupError) Error() string {
	s := e.Name + ": " + e.Err.Error()
	for _, o := range e.Registries {
		if o.Err != nil && o.Err.Error() != e.Err.Error() {
			s += "; " + o.Err.Error()
		}
	}
	return s
}

func (e *LookupError) Unwrap() error { return e.Err }
