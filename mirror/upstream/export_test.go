package upstream

import (
	"context"
	"net/http"
	"time"

	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// Judge shows tests the verdict on a response without an origin and its clock.
func Judge(strict bool, rule mirror.Rule, status int, h http.Header, now time.Time) (mirror.Reason, registry.Freshness, time.Duration) {
	v := judge(&mirror.Options{Strict: strict}, "", &rule, status, h, now, true)
	return v.why, v.windows, v.age
}

// NoteRefusal notes a 401 for a request with the node's credential, without a connection.
func (s *Source) NoteRefusal() error {
	req := &request{url: s.base}
	err := s.addConfigured(&req.fields)
	s.noteRefusal(req, response{outbound.ReplyOf(&http.Response{StatusCode: http.StatusUnauthorized}), req}, "")
	return err
}

// Send is [Source.Pass] with a response of net/http.
func (s *Source) Send(ctx context.Context, r mirror.Passed) (*http.Response, error) {
	return outbound.Responded(s.Pass(ctx, r))
}
