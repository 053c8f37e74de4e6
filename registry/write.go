package registry

import (
	"context"
	"errors"
	"time"
)

// A Writer is a Source whose values can be set and deleted.
type Writer interface {
	Source
	// Holds reports whether the registry can have a name, without asking it.
	Holds(name string) bool
	// Shares reports whether a name in the other registry is the same value as here.
	Shares(other Writer) bool
	// Writable reports whether the operator has allowed writes.
	Writable() bool
	// Write makes one change, and never repeats it. It returns the record that a
	// lookup would now give, or nil after a deletion. An error that matches
	// [ErrWriteUnknown] says that the change may have been made, or may still be.
	// After any other error, nothing has changed.
	Write(ctx context.Context, name string, w *Write) (*Record, error)
}

// A Write sets or deletes the value of a name.
type Write struct {
	Delete bool
	Value  []byte        // valid only until the call returns
	TTL    time.Duration // after so long the registry deletes the value; 0: never

	// A write has at most one of these conditions. The registry checks it against
	// its own content, in one step with the change. If it does not hold, the error
	// matches [ErrCondition].
	IfAbsent  bool
	IfPresent bool
	IfMatch   func(current *Record) bool // gets a record that is not sealed, and may change it
}

// A WriteQuery asks the engine for a write.
type WriteQuery struct {
	Write
	Key                 // without a registry, the first one that a lookup of the value would ask
	Reads      *Reads   // the caller writes only names that it may read
	Registries []string // and only in these registries; none: in all
	IfHash     []uint64 // not nil: the condition that the current record has one of these hashes

	// Admit, if it is not nil, may refuse the write once its registry is known.
	Admit func(Key) error
}

// Written is the result of a write.
type Written struct {
	Registry     string
	Hash         uint64       // of the new record, see [Record.Hash]; 0 after a deletion
	Confirmation Confirmation // of the invalidation, which concurrent writes may share; without an id, there was none
}

// These are the errors of a write that has changed nothing.
var (
	ErrReadOnly    = errors.New("no writes are taken")
	ErrMayNotWrite = errors.New("the token may not write this name")
	ErrTooLarge    = errors.New("the value is too large")
	ErrCondition   = errors.New("the condition does not hold, so nothing was written")
	ErrWriteFailed = errors.New("nothing was written")
)

// These are the errors of a write that has, or may have, changed the registry. The
// name has been invalidated.
var (
	ErrWriteUnknown     = errors.New("the registry did not answer the write, so it may or may not be made")
	ErrWriteUnconfirmed = errors.New("the write is made, but some nodes may still serve the old value as fresh")
)
