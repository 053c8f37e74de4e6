package http

import (
	"context"
	"time"

	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/registry"
)

// Control is what the server needs from the cache besides the methods of [registry.Engine].
type Control interface {
	registry.Sink
	face.Engine

	// IsLeaf reports whether the cache asks a parent instead of registries.
	IsLeaf() bool
	// RoundTrip returns how long a question takes to a member and back. It is 0 on a member.
	RoundTrip() time.Duration
	// KindOf returns the kind of a registry, or "" if there is none with this name.
	KindOf(name string) registry.Kind
	// TakesAnyKey reports whether some registry takes keys that are no valid names.
	TakesAnyKey() bool
	// Respelled reports whether a key is only another spelling of a listed name, as
	// anybody can make one by asking a registry that ignores case.
	Respelled(key registry.Key) bool
	// NextIndex returns an index above those of all answers so far.
	NextIndex() uint64

	// Peek returns the record that memory has of a key, of any age, or nil.
	Peek(key registry.Key) *registry.Record
	// Absence returns what a lookup would give if no registry had the name.
	Absence(q *registry.Query) (registry.Answer, error)
	// PrepareBatch returns the context for the lookups of one page of keys. On a leaf, all pages
	// of a request together wait for renewals no longer than timeout.
	PrepareBatch(ctx context.Context, keys []registry.Key, began time.Time, timeout time.Duration) context.Context
	// Notices returns what may have changed of all that to follows.
	Notices(to registry.Subscribe) registry.Notices

	// Write passes a write on to its registry, and invalidates the name.
	Write(ctx context.Context, q *registry.WriteQuery) (registry.Written, error)
	// Matching returns how many records in memory the selectors cover, among those that reads allow.
	Matching(selectors []registry.Selector, reads *registry.Reads) int
	// Await waits until an invalidation has reached a level, and returns which
	// nodes have confirmed it. If ctx ends first, it returns them with the
	// error of ctx.
	Await(ctx context.Context, id string, level registry.Level) (registry.Confirmation, error)
	// AwaitWrite is Await for all members. A node that is cut off waits only once, and not with each write.
	AwaitWrite(ctx context.Context, id string) (registry.Confirmation, error)
	// Confirmation returns the nodes that have confirmed, without waiting. It returns false
	// if the id is not known.
	Confirmation(id string) (registry.Confirmation, bool)
	// Refresh fetches the services that the selectors cover. If ctx ends first,
	// the refresh goes on, and the report says that it is running.
	Refresh(ctx context.Context, selectors []registry.Selector) (registry.Report, error)
	// Report returns the report of the load or refresh that runs, or of the
	// last one.
	Report() (registry.Report, bool)

	// Entries returns one page of the cached entries, and whether there are
	// more.
	Entries(q registry.EntriesQuery) (rows []registry.EntryRow, more bool)
	// SearchEntries returns a page of the entries in memory that fit q, and counts them all.
	SearchEntries(ctx context.Context, q registry.EntrySearch) registry.FoundEntries
	// Explain says what the node holds of the name in q, for each registry that a lookup
	// asks, up to the one named last.
	Explain(q *registry.Query, last string) []registry.Account
}
