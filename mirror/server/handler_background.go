package server

import (
	"context"
	"fmt"
	"time"
)

// A handler may go on after its response, for example to count a visit. No client waits for that,
// so neither a connection nor http.limits bounds it. A drain waits for it as for a request.
const (
	backgroundTimeout = 30 * time.Second // from the end of the response, as in Cloudflare Workers
	maxBackground     = 1024             // calls of one mirror
)

var (
	errLate    = fmt.Errorf("work after the response may take %s: %w", backgroundTimeout, context.DeadlineExceeded)
	errCrowded = fmt.Errorf("%d other requests still work after their responses: %w", maxBackground, context.DeadlineExceeded)
)

// linger lets a call go on until done is closed, or a limit ends it. The caller is one of the
// server's requests, so [Server.Close] still waits.
func (s *Server) linger(done <-chan struct{}, cancel context.CancelCauseFunc) {
	if s.lingering.Add(1) > maxBackground {
		cancel(errCrowded)
	}
	s.running.Go(func() {
		defer s.lingering.Add(-1)
		late := time.NewTimer(backgroundTimeout)
		defer late.Stop()
		select {
		case <-late.C:
			cancel(errLate)
		case <-done:
		case <-s.base.Done():
		}
		cancel(nil)
		<-done
	})
}
