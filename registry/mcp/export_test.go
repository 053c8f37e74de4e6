package mcp

import (
	"net/http"

	"github.com/edgecache/edgecache/registry/fetch"
)

// These let the fuzz targets reach the decoders.
var (
	Parse     = parse
	ReadNotes = readNotes
)

// Note is the type of what stands before an answer in the journal.
type Note = note

// AskThrough has the source make its requests with rt, which needs no socket.
func (s *Source) AskThrough(rt http.RoundTripper) (err error) {
	o := s.o.fetch()
	o.Transport = rt
	s.client, err = fetch.New(o)
	return err
}
