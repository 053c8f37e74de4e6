package adapter

import "github.com/edgecache/edgecache/plugins/internal/calls"

// These numbers say what input_get reads, what output_set writes, and what emit
// does.
const (
	inputName    = 0
	inputVersion = 2
	inputCursor  = 3
	inputBeat    = 4

	outputRecord     = 0
	outputNames      = 1
	outputCursor     = 2
	outputVersion    = 3
	outputExpiry     = 4
	outputPause      = 5
	outputDeliberate = 6
	outputStatus     = 7

	emitUpsert     = 0
	emitDelete     = 1
	emitInvalidate = 2
	emitAnew       = 3

	commitComplete = 1 // a flag of commit
)

// These limits of adapters are fixed. No operator can change them.
const (
	maxOutput      = 4 << 20  // bytes of a record
	maxNames       = 16 << 20 // bytes of a list of names
	maxPages       = 10_000   // pages of a list of names
	maxEmitted     = 64 << 20 // bytes that one poll may emit, where each instance and version counts
	leastCharged   = 128      // at least this
	maxCursor      = 64 << 10 // bytes of a cursor or a version
	maxDigits      = 20       // bytes of an expiry, a pause or a status
	maxHead        = calls.MaxHead
	maxHeaders     = 32        // headers of a request
	maxSent        = 1 << 20   // bytes of a request's body
	leastReceived  = 8 << 20   // bytes of an answer's body, decompressed, or half of the guest's memory if that is more
	maxHandles     = 4         // answers of http_send that are open at the same time in one call
	maxStarted     = 1024      // handles, with those of http_start
	maxOverlapping = usualPool // requests of one call that wait for their answers; further ones queue
	maxSockets     = 8         // sockets that an instance has open
	connectFuel    = 1_000_000 // for a connection, or a handshake of TLS
	maxRequests    = 1024      // requests in one lookup or list
	maxPolled      = 100_000   // requests in one poll
	maxKey         = 256       // bytes of a key that an adapter keeps
	maxValue       = 64 << 10
	maxKept        = 1 << 20 // bytes of all keys and values together
	maxKeys        = 10_000
)
