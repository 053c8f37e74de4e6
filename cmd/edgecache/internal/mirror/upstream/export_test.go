package upstream

import (
	"net/http"
	"time"

	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/registry"
)

// Judge shows tests the verdict on a response without an origin and its clock.
func Judge(strict bool, rule mirror.Rule, status int, h http.Header, now time.Time) (mirror.Reason, registry.Freshness, time.Duration) {
	v := judge(&mirror.Options{Strict: strict}, "", &rule, status, h, now)
	return v.why, v.windows, v.age
}

// NoteRefusal notes a 401 for a request with the node's credential, without a connection.
func (s *Source) NoteRefusal() error {
	sent := http.Header{}
	err := s.addConfigured(sent)
	s.noteRefusal(&http.Request{Header: sent}, &http.Response{StatusCode: http.StatusUnauthorized})
	return err
}
