package nacos

import (
	"context"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/edgecache/edgecache/internal/model/watch"
)

// If names come and go all the time, they are listed listBurst times at once,
// and then once in listEvery.
const (
	listBurst = 2
	listEvery = 500 * time.Millisecond
)

// WatchList follows the names of all services. It lists them again at regular
// times, and when Nacos 3 pushes that one has come or gone. These pushes alone
// would not do, because a server limits how many services they cover.
func (s *Source) WatchList(ctx context.Context, emit func(names []string)) error {
	limit := rate.NewLimiter(rate.Every(listEvery), listBurst)
	put := watch.Lists(emit)
	poll := func() error {
		l, err := s.listed(ctx, time.Now())
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err == nil {
			put(l.names)
		}
		return err
	}
	for {
		changed := s.changed.wait()
		if err := limit.Wait(ctx); err != nil {
			return err
		}
		if err := watch.Poll(ctx, poll); err != nil {
			return err
		}
		s.hearOfNames(ctx)
		if err := s.rest(ctx, changed); err != nil {
			return err
		}
	}
}

// hearOfNames asks the server once on each connection to push when a service
// comes or goes. Servers before Nacos 3 refuse that, and are only polled.
func (s *Source) hearOfNames(ctx context.Context) {
	cn := s.client.rpc.Load()
	if cn == nil || cn.isLost() || s.hears.Swap(cn) == cn {
		return
	}
	pattern := s.options.Namespace + ">>" + s.options.Group + ">>*"
	err := s.client.callOn(ctx, cn, "NamingFuzzyWatchRequest", map[string]any{
		"namespace": s.options.Namespace, "groupKeyPattern": pattern, "watchType": "WATCH", "initializing": true, "receivedGroupKeys": []string{},
	}, nil)
	if err != nil {
		s.options.Logger.Debug("Nacos does not push which services it has", "registry", s.options.Name, "error", err)
	}
}

// A bell wakes all who wait for it.
type bell struct {
	mu   sync.Mutex // protects next
	next chan struct{}
}

// wait returns a channel that is closed when the bell rings next.
func (b *bell) wait() <-chan struct{} {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.next == nil {
		b.next = make(chan struct{})
	}
	return b.next
}

func (b *bell) ring() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.next != nil {
		close(b.next)
		b.next = nil
	}
}
