package redis

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/redis/rueidis"
)

// shards know whether any server of a Redis Cluster answers.
type shards struct {
	mu      sync.Mutex // protects the fields below, and lets callers share one round of pings
	askedAt time.Time
	some    bool
}

// someAnswer pings the servers at most once a pulse.
func (s *shards) someAnswer(ctx context.Context, c rueidis.Client) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.askedAt) < pulse {
		return s.some
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), pulse/4) // the failed call may have used all its time
	defer cancel()
	var pings sync.WaitGroup
	for _, node := range c.Nodes() {
		pings.Go(func() {
			if node.Do(ctx, node.B().Ping().Build()).Error() == nil {
				cancel()
			}
		})
	}
	pings.Wait()
	s.askedAt, s.some = time.Now(), errors.Is(ctx.Err(), context.Canceled)
	return s.some
}

// readFailed is failed for a read of one key. If only that key's shard is down, the
// error must not open the breaker for the others.
func (s *Source) readFailed(ctx context.Context, c rueidis.Client, err error) error {
	up := s.failure(ctx, s.check(c, err))
	if c.Mode() != rueidis.ClientModeCluster || up.NameOnly || errors.Is(ctx.Err(), context.Canceled) {
		return up
	}
	_, said := errors.AsType[*rueidis.RedisError](err)
	ofShard := !said || begins(err, "LOADING") || strings.Contains(err.Error(), "slot not served")
	if ofShard && s.shards.someAnswer(ctx, c) {
		// A network error tells lists that the name may exist, and lets a peer try.
		up.NameOnly, up.Err = true, &net.OpError{Op: "the key's shard is down", Err: up.Err}
	}
	return up
}
