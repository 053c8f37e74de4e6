// Package gunzip unpacks a stream of gzip, and holds back nothing that its sender has flushed.
//
// The reader of package gzip waits for the header as soon as it is made. At the end of a member, it also waits
// for the next header before it returns the last bytes. A stream of events may be silent at both places.
package gunzip

import (
	"bufio"
	"compress/gzip"
	"io"
)

type reader struct {
	packed   *bufio.Reader // each member must begin where the last one has ended
	member   gzip.Reader
	inMember bool
	err      error
}

// NewReader returns a reader of the unpacked bytes. It reads nothing until it is read. An empty stream is an empty text.
func NewReader(packed io.Reader) io.Reader { return &reader{packed: bufio.NewReader(packed)} }

func (r *reader) Read(p []byte) (n int, _ error) {
	for n == 0 && r.err == nil && len(p) > 0 {
		if !r.inMember {
			r.err = r.member.Reset(r.packed)
			r.member.Multistream(false)
			r.inMember = true
			continue
		}
		n, r.err = r.member.Read(p)
		if r.err == io.EOF {
			r.inMember, r.err = false, nil
		}
	}
	return n, r.err
}
