package upstream

import (
	"bytes"
	"errors"
	"net/http"
	"slices"

	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/mirror"
)

// mostBatch bounds a response of Git LFS, which has about 1 KiB for each of at most 100 files.
const mostBatch = 4 << 20

var errBatch = errors.New("the response of Git LFS is too long or encoded, and may have the node's login")

// withoutLogin takes the request's Authorization out of a response of Git LFS. Clients then send their own to
// the links, which works if those lead to the mirror. Otherwise a client's own login stays, and no disk gets it.
func (s *Source) withoutLogin(sent mirror.Fields, target string, reply *outbound.Reply) error {
	login := []byte(sent.Get("Authorization"))
	if len(login) == 0 || !mirror.IsBatch(reply.Response().Header) {
		return nil
	}
	resp := reply.Response()
	text, whole := peek(resp, mostBatch)
	ofOrigin := slices.DeleteFunc(s.options.Links(), func(l mirror.Link) bool { return l.Path != "" })
	leadsHere := s.options.ReplacesLinks(target) && mirror.HasLink(text, ofOrigin)
	switch {
	case whole && !bytes.Contains(text, login):
	case whole && (s.ownCredential || leadsHere):
		text = bytes.ReplaceAll(text, login, nil)
		resp.Body.Close()
		resp.Body = &body{from: http.NoBody, ended: func() {}, peeked: text}
		resp.ContentLength, resp.TransferEncoding = int64(len(text)), nil
		reply.ContentLength = resp.ContentLength
		resp.Header.Del("Content-Encoding")
	case s.ownCredential:
		resp.Body.Close()
		return errBatch
	default:
		resp.Header.Set("Vary", "*") // no rule overrides that
	}
	return nil
}
