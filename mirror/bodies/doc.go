// Package bodies keeps the bodies of a mirror's responses while they arrive, and the large ones
// as files afterwards. A record refers to such a body by a random id, which stands for the same
// bytes on every node.
//
// A [Download] reads a body at its sender's pace, and any number of Readers follow it. The body
// goes through up to three stages:
//
//	memory    while it is short and the budget has room; if it ends there, it becomes the document of a record
//	file      from then on; if it ends there, the file stays
//	passing   if it outgrows its limit or the disk: the download ends, and nothing stays. The first
//	          client takes over the sender, and each other one gets its own
//
// The disk also keeps the longer documents of records, see [Store.Put]. Up to [MostInSegment], such a document is an item
// of a segment, and otherwise a file. An item has the bytes that its file would have, and is read, checked,
// evicted and swept like one. So "file" stands for both, except where a comment names items.
//
// One budget bounds these bodies in memory and the documents that are being sent, see [Store.Pin].
//
// The cache lets no client join a download that has been silent for a tenth of the mirror's
// timeout. Members that have all asked the origin for one body go on with a single download.
//
// The readers of a file share one descriptor. Of a closed file, only a slot of the index is in memory.
// No reader gets bytes from the device unchecked. checks.go says how, also for those that the kernel sends.
//
// Only the cache knows which files a record still refers to. It tells [Store.Sweep], so there are
// no reference counts to lose in a crash. It also says which files may have lost their record, and an eviction
// asks about those before it takes another, see [Store.Orphan] and [Store.Doubt]. Files are not synced: their checksums show what a power
// cut has left of them.
//
// # Files
//
//	store.go, store_open.go         the Store, its options and open files
//	store_documents.go              long documents of records as files
//	store_items*.go                 the shorter of them as items, in the files of package segment; finds them at the start
//	store_evict.go, index.go        evicts files from a full disk, in the order of package eviction
//	store_endless.go                the room of bodies of unknown length, which may have no end
//	store_sweep.go                  finds files at the start, and removes unused ones
//	store_memory.go, budget.go      the memory limit, its timeouts, and spilling to disk
//	download.go, writer.go          begins a download, and runs it
//	body.go                         a body's stage and bytes
//	reader*.go                      follows a body, also beyond what was kept
//	file.go, checks.go              the file format and its checksums; checks what is read or sent
//	system_*.go                     the limit of descriptors, and reads without I/O; see also package pagecache
package bodies
