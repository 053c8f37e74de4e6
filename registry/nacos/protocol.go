package nacos

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/netio/outbound"
)

const (
	// firstTimeout is how long the first connection over gRPC may take. Behind
	// some firewalls its port does not answer at all, and then HTTP has to be
	// asked within the same lookup.
	firstTimeout = 2 * time.Second

	// retryRPC is the time between two attempts to leave HTTP.
	retryRPC = time.Minute
)

// A protocol is what a source knows of the protocols of its servers.
type protocol struct {
	spoke atomic.Bool  // they have answered over gRPC, so its absence is an outage
	plain atomic.Bool  // they have not, and HTTP is used
	tried atomic.Int64 // when gRPC was last tried, in Unix ns
}

// overHTTP reports whether to use HTTP now.
func (s *Source) overHTTP() bool {
	return s.options.Transport == transportHTTP || s.protocol.plain.Load()
}

// choose calls rpc if the servers speak gRPC, and web if they do not.
func (s *Source) choose(ctx context.Context, rpc, web func(context.Context) error) error {
	if s.overHTTP() {
		return web(ctx)
	}
	if s.options.Transport == transportGRPC || s.protocol.spoke.Load() {
		return rpc(ctx)
	}
	if err := s.tryRPC(ctx); err == nil {
		return rpc(ctx)
	} else if ctx.Err() != nil || s.client.ctx.Err() != nil {
		return err
	}
	s.protocol.plain.Store(true)
	return web(ctx)
}

func (s *Source) tryRPC(ctx context.Context) error {
	s.protocol.tried.Store(time.Now().UnixNano())
	ctx, cancel := context.WithTimeout(ctx, outbound.Share(ctx, 2, firstTimeout)) // HTTP may need the other half
	defer cancel()
	_, err := s.client.connection(ctx)
	if err == nil {
		s.protocol.spoke.Store(true)
		s.protocol.plain.Store(false)
	}
	return err
}

// leaveHTTP tries gRPC from time to time, for the watches that poll.
func (s *Source) leaveHTTP(ctx context.Context) {
	last := s.protocol.tried.Load()
	now := time.Now().UnixNano()
	if s.options.Transport == transportAuto && now-last >= int64(retryRPC) && s.protocol.tried.CompareAndSwap(last, now) {
		_ = s.tryRPC(ctx) // without gRPC, the polls go on
	}
}
