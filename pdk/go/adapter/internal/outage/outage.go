// Package outage tells the kit that a socket has failed.
package outage

import "sync/atomic"

// Code is the code of the last failure of a socket in this call, or 0. The call gets
// it if it fails with an error that has none. Libraries often hide the cause, or return
// io.EOF, and the host must not take a lost connection for a fault of one name.
var Code atomic.Int32
