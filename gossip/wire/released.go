// Package wire reads and writes the elements of which all binary forms between
// nodes consist: numbers, and bytes preceded by their length.
package wire

import "github.com/edgecache/edgecache/internal/netio/wire"

// A Reader reads one field after the other. After an error it returns only
// zeros, so callers may check Err once at the end.
type Reader = wire.Reader

// Read returns a reader of data.
func Read(data []byte) Reader { return wire.Read(data) }

// AppendText appends a text, preceded by its length.
func AppendText(dst []byte, s string) []byte { return wire.AppendText(dst, s) }
