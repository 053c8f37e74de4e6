package adapter

import "github.com/edgecache/edgecache/plugins/guest"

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

	emitUpsert     = 0
	emitDelete     = 1
	emitInvalidate = 2
	emitAnew       = 3

	commitComplete = 1 // a flag of commit
)

// These limits of adapters are fixed. No operator can change them.
const (
	maxOutput     = 4 << 20   // bytes of a record
	maxNames      = 16 << 20  // bytes of a list of names
	maxPages      = 10_000    // pages of a list of names
	maxEmitted    = 64 << 20  // bytes that one poll may emit, where each instance and version counts
	leastCharged  = 128       // at least this
	maxCursor     = 64 << 10  // bytes of a cursor or a version
	maxDigits     = 20        // bytes of an expiry or a pause
	maxHead       = 64 << 10  // bytes of the head of a request or an answer
	maxHeaders    = 32        // headers of a request
	maxSent       = 1 << 20   // bytes of a request's body
	leastReceived = 8 << 20   // bytes of an answer's body, decompressed, or half of the guest's memory if that is more
	maxHandles    = 4         // answers that are open at the same time in one call
	maxSockets    = 8         // sockets that an instance has open
	connectFuel   = 1_000_000 // for a connection, or a handshake of TLS
	maxRequests   = 1024      // requests in one lookup or list
	maxPolled     = 100_000   // requests in one poll
	maxKey        = 256       // bytes of a key that an adapter keeps
	maxValue      = 64 << 10
	maxKept       = 1 << 20 // bytes of all keys and values together
	maxKeys       = 10_000
)

// codeNames has the names of codes, for errors.
var codeNames = map[int32]string{
	guest.CodeNotFound: "NOT_FOUND", guest.CodeUnavailable: "UNAVAILABLE", guest.CodeTimeout: "TIMEOUT", guest.CodeDenied: "DENIED", guest.CodeInvalid: "INVALID",
	guest.CodeTooLarge: "TOO_LARGE", guest.CodeInternal: "INTERNAL", guest.CodeUnsupported: "UNSUPPORTED", guest.CodeRateLimited: "RATE_LIMITED", guest.CodeClosed: "CLOSED",
}
