package mirror

import (
	"errors"
	"io"
)

// ErrSecondHost marks the failures that say nothing of the origin's health.
var ErrSecondHost = errors.New("a second host fails")

// A NotSentError says why a request cannot pass. Clients may read it.
type NotSentError string

func (e NotSentError) Error() string { return string(e) }

// A Passed is a client's whole request on its way to the origin.
type Passed struct {
	Method string
	Target string    // the path and the query as the client wrote them
	Fields Fields    // as the client wrote them; the sender changes them
	Client string    // the address for X-Forwarded-For; "": the node itself asks
	Token  string    // the name of the client's token of this node; "": it needs none
	Body   io.Reader // nil: none; the sender may still read it after it has returned
	Length int64     // of Body; -1: unknown
	Reads  bool      // it changes nothing, although its method is neither GET, HEAD nor OPTIONS

	// WebSocket asks the origin to switch to that protocol. The body of a response with status
	// 101 is then an [io.ReadWriteCloser].
	WebSocket bool
}
