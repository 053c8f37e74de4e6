package upstream

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

var errNoResume = errors.New("the origin does not send the rest of the same body")

// Resume returns the body of a record from an offset on, for those who can no longer have it from its first
// sender. ctx bounds only the head of the response, and has the ticket.
//
// It must not join halves of two bodies. So it asks for a range only with a strong validator, which the response
// must repeat, also if it ignores the range. Otherwise it asks for the whole body, which must begin with the bytes
// of before. before may be nil.
func (s *Source) Resume(ctx context.Context, rec *registry.Record, offset int64, before io.Reader) (io.ReadCloser, error) {
	f, err := s.newFetch(ctx, rec.Key.Name)
	if err != nil {
		return nil, err
	}
	head, h := s.options.Head(rec), f.header()
	if !head.Selected(f.ticket.Fields()) || f.content != nil {
		return nil, errNoResume
	}
	if !head.Gzip {
		h.Put("Accept-Encoding", "identity")
	}
	validator, field := mirror.StrongValidator(rec)
	ranged := head.Status == http.StatusOK && validator != ""
	switch {
	case ranged:
		h.Put("Range", fmt.Sprintf("bytes=%d-", offset))
		h.Put("If-Range", validator)
	case before == nil:
		return nil, errNoResume
	}
	resp, detach, err := s.read(ctx, mirror.Passed{Method: http.MethodGet, Target: f.request.Target, Fields: f.spelled(h)})
	if err != nil {
		return nil, err
	}
	defer detach()
	alike := resp.Header.Get(field) == validator || !ranged
	alike = alike && resp.Header.Get("Content-Encoding") == head.Get("Content-Encoding") && !endsWithConnection(resp)
	isWhole := resp.StatusCode == head.Status && (head.Body.Length < 0 || head.Body.Length == resp.ContentLength)
	selection := mirror.SelectionOf(s.options.SelectedBy(resp.Header["Vary"], head.Audience), f.ticket.Fields())
	switch {
	case alike && ranged && isRest(resp, offset, head.Body.Length):
		return resp.Body, nil
	case alike && isWhole && f.mayShare(resp) && selection == head.Selection:
		return &continued{ReadCloser: resp.Body, unskipped: offset, before: before}, nil
	}
	resp.Body.Close()
	return nil, errNoResume
}

// isRest reports whether a response has all of a body from an offset on. length may be -1.
func isRest(resp *http.Response, offset, length int64) bool {
	var from, last, size int64
	if _, err := fmt.Sscanf(resp.Header.Get("Content-Range"), "bytes %d-%d/%d", &from, &last, &size); err != nil {
		return false
	}
	reachesEnd := last == size-1 && resp.ContentLength == size-offset
	return resp.StatusCode == http.StatusPartialContent && from == offset && reachesEnd && (length < 0 || length == size)
}

// mayShare reports whether another client than that of the ticket may have a response.
func (f *fetch) mayShare(resp *http.Response) bool {
	rule := f.options.Rule(f.request.Target)
	rule.DropSetCookies(resp.Header)
	return judge(f.options, f.name, rule, resp.StatusCode, resp.Header, time.Now(), true).why == "" && !f.variesFreely(resp.Header)
}

// A continued body leaves out its beginning.
type continued struct {
	io.ReadCloser
	unskipped int64     // the length of that beginning, until the first Read
	before    io.Reader // what it must be; nil: a strong validator vouches for it
	err       error
}

func (c *continued) Read(p []byte) (int, error) {
	if c.unskipped > 0 {
		c.err = c.skip()
		c.unskipped = 0
	}
	if c.err != nil {
		return 0, c.err
	}
	return c.ReadCloser.Read(p)
}

func (c *continued) skip() error {
	theirs := sha256.New()
	if _, err := io.CopyN(theirs, c.ReadCloser, c.unskipped); err != nil {
		return errNoResume
	}
	if c.before == nil {
		return nil
	}
	ours := sha256.New()
	if _, err := io.Copy(ours, c.before); err != nil || !bytes.Equal(ours.Sum(nil), theirs.Sum(nil)) {
		return errNoResume
	}
	return nil
}
