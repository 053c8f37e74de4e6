package upstream

import (
	"context"
	"errors"
	"net/http"

	"golang.org/x/net/http/httpguts"

	"github.com/edgecache/edgecache/mirror"
)

var errNoRange = errors.New("the request has no range that the origin could cut")

// FetchRange carries out the [mirror.TaskRange] of the ticket in ctx, and gives that the response. ctx bounds only its head.
func (s *Source) FetchRange(ctx context.Context, name string) error {
	f, err := s.newFetch(ctx, name)
	if err != nil {
		return err
	}
	asked := f.ticket.Fields().Command()
	isValid := asked.Range != "" && httpguts.ValidHeaderFieldValue(asked.Range) && httpguts.ValidHeaderFieldValue(asked.IfRange)
	if !isValid || f.content != nil || f.request.Head || f.stranger {
		return errNoRange
	}
	if err := s.awaitsReset(f); err != nil {
		return err
	}
	h := f.header()
	h.Put("Range", asked.Range)
	if asked.IfRange != "" {
		h.Put("If-Range", asked.IfRange)
	}
	resp, detach, err := s.read(ctx, mirror.Passed{Method: http.MethodGet, Target: f.request.Target, Fields: f.spelled(h)})
	if err != nil {
		return err
	}
	defer detach()
	s.options.Rule(f.request.Target).DropSetCookies(resp.Header)
	f.give(resp)
	return nil
}
