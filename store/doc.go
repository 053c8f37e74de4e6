// Package store keeps entries and invalidations on disk, in Pebble, so that a
// node is warm after a restart. It must never make a node worse: a disk that is
// full, slow or broken costs only what is on it.
//
// [Open] opens a [Store]. It is the cache's Store and Journal and the cluster's
// log, and it keeps the notes of other parts. The source files begin with the
// name of their part: commit, entries, invalidations and journal, sweep (expiry
// and eviction), directory and salvage (when a directory breaks), pebble (how
// the engine is set up and guarded), keys and values (the binary forms).
//
// # One committer
//
// All changes go through one goroutine, the committer. It collects the changes
// that wait, commits them in one batch, and syncs if one of them has to be
// durable. So all changes have one order, and many invalidations share one
// fsync. If a commit hangs or fails, that stops the committer's goroutine and
// not a caller's. A caller gets its answer when its batch is written or the
// directory dies. For an invalidation it also gets an answer when the disk
// stalls. The invalidation may then still become durable. Entries are synced
// half a second after they are written, and nobody waits for that. Reads do not
// go through the committer.
//
// # What is kept
//
// Keys begin with a byte that names their family. All numbers in keys are
// big-endian. Values begin with the version of their form, see values.go and
// values_entry.go.
//
//	e registry 0 name              an entry: registry.Stored
//	s registry 0 name              its last confirmation: registry.Confirmed
//	m registry 0 name              its mark: the newest position of each mode
//	x expires(8) 0 number(8)       entries that are due at about this time, see [Store.JudgeBy]
//	x expires(8) registry 0 name   the same for one entry, as older programs wrote it
//	g kind registry 0 text         the generation of a tag, a prefix, a registry or everything
//	l origin(8) epoch(8) seq(8)    an invalidation, as received, and its position here
//	w origin(8) epoch(8)           the state of an epoch: which of its invalidations are kept
//	i registry                     the registry's identity, or a note if the name begins with a slash
//	n name                         numbers: position, clock, wall, node, format, entries
//
// A confirmation has a key of its own, because a typical entry is confirmed far
// more often than it changes, and its record need not be written again.
//
// Marks, generations, and the numbers position, clock and wall only grow.
// Writes of them are merged, and the greatest value wins. So an entry and the
// invalidation that covers it may reach the disk in any order, and whatever can
// still be read of a damaged directory is valid. The states of epochs and the
// number of entries change in the same batch as the records and entries that
// they count.
//
// The numbers position and clock are upper bounds. A batch that uses a greater
// position or index first raises the bound, far enough for many more. After a
// restart, the store continues at the bound.
//
// A program reads what all older programs wrote. It gives up a directory whose
// format it does not know.
//
// # Space
//
// An entry that is due stays until its space is needed, unless the cache says
// that it must be erased, see [Store.JudgeBy]. Near max_bytes or min_free, the
// sweep evicts entries, beginning with those that are due first. If that is not
// enough, the store refuses entries and still takes invalidations. The files of
// large bodies count against the same limits, see [Store.ShareWith]. The scratch
// file uses space that both leave, and ends with the process.
//
// The responses of mirrors leave a full disk in the order of package mirror/eviction.
//
// # Directories
//
// The data directory holds a lock and numbered directories, each with a Pebble
// database. The one with the greatest number is in use. If it breaks, the store
// leaves it as it is, writes a note with the reason beside it, and begins the
// next number. It cannot use the same directory again, because the process may
// still have files of it open.
//
// A shortage breaks no directory. Writes wait for room, and a directory that
// cannot be written at the start is read meanwhile. One that dies of a shortage
// all the same gets no note and no successor, so the next process opens it.
//
// # Files
//
//	store.go, options.go, stats.go           the Store, settings and default limits, status
//	open*.go, directory*.go                  opens, locks and replaces a directory; the timeout of a start
//	salvage*.go, contents.go                 reads what is left of a damaged one
//	keys.go, values*.go                      the format on disk; registry/codec*.go encode the records and invalidations in it
//	commit*.go, fsync_*.go                   batches of writes, the limit of their queue, fsync
//	entries*.go                              reads, writes and scans entries; expiry; the Bloom filter
//	invalidations.go, journal*.go, marks.go  the log of invalidations, epochs, marks
//	node.go, notes.go                        the node's id, members, identities and notes
//	sweep*.go                                expiry, eviction and compaction
//	sweep_headroom.go, sweep_share.go        max_bytes and min_free; the share of large bodies
//	sweep_shortage.go, filesystem*.go        a full disk, and inodes
//	pebble*.go                               Pebble's options, failed writes, pace and metrics
//	scratch*.go                              the scratch file
package store
