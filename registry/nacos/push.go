package nacos

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/edgecache/edgecache/registry/nacos/rpc"
)

// leaveTimeout is how long the end of a watch may wait for the server.
const leaveTimeout = time.Second

// A board brings the states that a server pushes to the watches that follow the
// services.
type board struct {
	mu            sync.Mutex // protects subscriptions, except for their turns, and what followers have not read
	subscriptions map[service]*subscription
}

// A subscription is what the server knows of all watches of one service.
type subscription struct {
	turn      turn // so that a late unsubscription does not end a newer subscription
	users     int  // how many hold the subscription; the last one removes it
	followers map[*follower]struct{}
}

// A follower is a watch that waits for pushes.
type follower struct {
	news   chan struct{} // has an element if there is something to read
	states map[service]state
}

func newFollower() *follower {
	return &follower{news: make(chan struct{}, 1), states: map[service]state{}}
}

func (b *board) join(srv service, f *follower) *subscription {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.subscriptions == nil {
		b.subscriptions = map[service]*subscription{}
	}
	sub := b.subscriptions[srv]
	if sub == nil {
		sub = &subscription{turn: newTurn(), followers: map[*follower]struct{}{}}
		b.subscriptions[srv] = sub
	}
	sub.users++
	sub.followers[f] = struct{}{}
	return sub
}

// leave ends what join began, and reports whether nobody follows the service
// any more. The subscription stays until release.
func (b *board) leave(srv service, f *follower) (sub *subscription, unused bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	sub = b.subscriptions[srv]
	delete(sub.followers, f)
	return sub, len(sub.followers) == 0
}

func (b *board) unused(sub *subscription) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(sub.followers) == 0
}

func (b *board) release(srv service, sub *subscription) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if sub.users--; sub.users == 0 {
		delete(b.subscriptions, srv)
	}
}

// post gives a state to all followers of a service. It ignores the state of a lost
// connection, because the followers may be with another server by now.
func (b *board) post(from *conn, srv service, st state) {
	b.mu.Lock()
	defer b.mu.Unlock()
	sub := b.subscriptions[srv]
	if sub == nil || from.isLost() {
		return
	}
	for f := range sub.followers {
		f.putLocked(srv, st)
	}
}

// put gives a state to one follower.
func (b *board) put(f *follower, srv service, st state) {
	b.mu.Lock()
	defer b.mu.Unlock()
	f.putLocked(srv, st)
}

// putLocked keeps the newer one of two states, because an answer and a push may
// overtake each other.
func (f *follower) putLocked(srv service, st state) {
	if old, unread := f.states[srv]; unread && old.at > st.at {
		return
	}
	f.states[srv] = st
	select {
	case f.news <- struct{}{}:
	default: // there is something to read already
	}
}

// take returns the states that a follower has not read.
func (b *board) take(f *follower) map[service]state {
	b.mu.Lock()
	defer b.mu.Unlock()
	states := f.states
	f.states = map[service]state{}
	return states
}

// pushed handles what the server sends by itself. It runs on the goroutine that
// reads the connection.
func (s *Source) pushed(cn *conn, p *rpc.Payload) {
	switch p.Kind {
	case "NotifySubscriberRequest":
		var push struct{ ServiceInfo *serviceInfo }
		err := json.Unmarshal(p.Body, &push)
		var st state
		if err == nil {
			st, err = push.ServiceInfo.state()
		}
		if err != nil {
			s.options.Logger.Warn("a push of Nacos cannot be read", "registry", s.options.Name, "error", err)
			if push.ServiceInfo != nil { // a service has changed, and signs of life must not confirm its old state
				cn.end(fmt.Errorf("a push cannot be read: %w", err))
			}
			return
		}
		s.board.post(cn, push.ServiceInfo.service(), st)
	case "NamingFuzzyWatchChangeNotifyRequest", "NamingFuzzyWatchSyncRequest":
		s.changed.ring()
	}
}

// subscribe lets the server push a service to a follower, and gives it the
// present state.
func (s *Source) subscribe(ctx context.Context, cn *conn, srv service, f *follower) error {
	sub := s.board.join(srv, f)
	if err := sub.turn.take(ctx); err != nil {
		return s.client.upstream(ctx, err)
	}
	defer sub.turn.give()
	var answer struct{ ServiceInfo *serviceInfo }
	err := s.client.callOn(ctx, cn, "SubscribeServiceRequest", s.subscription(srv, true), &answer)
	if err != nil {
		return err
	}
	st, err := answer.ServiceInfo.state()
	if err != nil {
		return s.client.upstream(ctx, err)
	}
	s.board.put(f, srv, st)
	return nil
}

func (s *Source) subscription(srv service, begin bool) serviceRequest {
	return serviceRequest{
		Namespace: s.options.Namespace, GroupName: srv.group, ServiceName: srv.name,
		Clusters: strings.Join(s.options.Clusters, ","), Subscribe: begin,
	}
}

// unsubscribe ends what subscribe began. If the server does not answer, it goes
// on to push a service that nobody follows, until the connection ends.
func (s *Source) unsubscribe(cn *conn, srv service, f *follower) {
	sub, unused := s.board.leave(srv, f)
	defer s.board.release(srv, sub)
	if !unused || cn.isLost() {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), leaveTimeout)
	defer cancel()
	if sub.turn.take(ctx) != nil {
		return
	}
	defer sub.turn.give()
	if !s.board.unused(sub) {
		return
	}
	err := s.client.callOn(ctx, cn, "SubscribeServiceRequest", s.subscription(srv, false), nil)
	if err != nil && !errors.Is(err, errClosed) {
		s.options.Logger.Debug("a subscription did not end", "registry", s.options.Name, "service", srv.name, "error", err)
	}
}
