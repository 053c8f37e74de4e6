package nacos

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/edgecache/edgecache/registry"
)

const (
	mostSubscriptions = 1000 // of one connection, as many as one watch of the data port may name
	mostLooks         = 8    // lookups for one connection at the same time

	// firstPush is how long after a subscription its service is pushed, changed or
	// not, as Nacos does. The Java client ignores the answer to a subscription that it
	// repeats, and it would let a late answer replace an earlier push.
	firstPush = 500 * time.Millisecond

	lookAgain = 2 * time.Second // after a lookup or a filter has failed, or a verdict was unsteady
	// askingShare bounds the time that goes into unsteady verdicts, to one part in so many.
	askingShare = 20
)

// A follower pushes the services to which one client has subscribed. It remembers
// which may have changed, and not each change, so a slow client costs no more memory.
type follower struct {
	client *client
	wake   chan struct{}

	mu      sync.Mutex // protects the fields below, and those of the subscriptions
	subs    map[service]*subscription
	byKey   map[registry.Key][]*subscription
	as      call            // the latest subscription, whose token counts for all
	allowed context.Context // ends when the rights of that token change
	regroup bool            // the cache has to be told what to follow
	looks   int
}

type subscription struct {
	service
	due     time.Time // of the next look; zero: after the next change
	told    uint64    // the hash of the last push; 0: there was none
	looking bool

	judged    judged // of the last push
	asksAgain bool   // the next look is only for an unsteady verdict
}

// subscribe answers a SubscribeServiceRequest. If the node cannot say which instances
// there are, the request fails. The service is pushed later all the same, because the
// Go client does not ask again.
func (c *call) subscribe(body []byte) (fields, error) {
	var q struct {
		service
		Subscribe bool
	}
	if err := decode(body, &q); err != nil {
		return nil, err
	}
	if err := q.check(); err != nil {
		return nil, err
	}
	f := &c.client.follower
	if !q.Subscribe {
		f.remove(q.service)
		if _, err := c.places.sources(registry.KindService, q.Namespace, q.GroupName); c.leavesToNacos(err) {
			return nil, err
		}
		return fields{}, nil
	}
	hosts, err := c.lookup(q.service, false)
	if err == nil || c.server.isOutage(err) {
		err = cmp.Or(f.add(c, q.service), err)
	}
	if err != nil {
		return nil, err
	}
	return fields{"serviceInfo": q.info(hosts)}, nil
}

func (f *follower) add(c *call, s service) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	sub := f.subs[s]
	if sub == nil && len(f.subs) >= mostSubscriptions {
		return refuse(http.StatusTooManyRequests, "this connection has %d subscriptions, no more can; end some, or use a second client", len(f.subs))
	}
	allowed, err := f.client.hold("subscriptions", c)
	if err != nil {
		return err
	}
	if allowed != f.allowed {
		f.as, f.allowed = *c, allowed
		f.lookAtAllLocked()
	}
	if sub == nil {
		sub = &subscription{service: s}
		f.subs[s], f.regroup = sub, true
	}
	sub.due, sub.told = time.Now().Add(firstPush), 0
	f.poke()
	return nil
}

func (f *follower) remove(s service) {
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.subs, s)
	f.regroup = true
	f.poke()
}

func (f *follower) len() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.subs)
}

func (f *follower) poke() {
	select {
	case f.wake <- struct{}{}:
	default:
	}
}

// lookAtAll is called when the subscriptions may mean other names now.
func (f *follower) lookAtAll() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.lookAtAllLocked()
}

func (f *follower) lookAtAllLocked() {
	for _, sub := range f.subs {
		sub.changed()
	}
	f.regroup = true
	f.poke()
}

func (sub *subscription) changed() {
	sub.asksAgain = false
	if sub.told != 0 || sub.due.IsZero() { // the first push keeps its time
		sub.due = time.Now()
	}
}

// run pushes until the connection ends.
func (f *follower) run() {
	var looks sync.WaitGroup
	var stops []func()
	timer := time.NewTimer(0)
	defer func() {
		timer.Stop()
		looks.Wait()
		stopAll(stops)
	}()
	for {
		select {
		case <-f.wake:
		case <-timer.C:
		case <-f.client.ctx.Done():
			return
		}
		due, as, names, next := f.plan()
		if names != nil { // before the looks, and before the old ones stop, so that no change is missed
			old := stops
			stops = f.follow(as, names)
			stopAll(old)
		}
		for _, sub := range due {
			looks.Go(func() { f.look(sub) })
		}
		if timer.Stop(); !next.IsZero() {
			timer.Reset(time.Until(next))
		}
	}
}

func stopAll(stops []func()) {
	for _, stop := range stops {
		stop()
	}
}

// plan returns the subscriptions to look at now, and when the next is due. If the
// cache has to follow other names, it returns these by registry. That waits for the
// next look, because a client subscribes to many services one after another.
func (f *follower) plan() (due []*subscription, as call, names map[string][]string, next time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	now := time.Now()
	for _, sub := range f.subs {
		switch {
		case sub.looking || sub.due.IsZero():
		case sub.due.After(now):
			if next.IsZero() || sub.due.Before(next) {
				next = sub.due
			}
		case f.looks < mostLooks:
			f.looks++
			sub.looking, sub.due = true, time.Time{}
			due = append(due, sub)
		}
	}
	if f.regroup && (len(due) > 0 || next.IsZero()) {
		names = f.regroupLocked()
	}
	return due, f.as, names, next
}

func (f *follower) regroupLocked() map[string][]string {
	names, places := map[string][]string{}, f.client.server.places.Load()
	f.byKey, f.regroup = map[registry.Key][]*subscription{}, false
	for _, sub := range f.subs {
		sources, _ := places.sources(registry.KindService, sub.Namespace, sub.GroupName) // a look gets the error too
		for _, s := range sources {
			key := registry.Key{Registry: s.registry, Name: s.prefix + sub.ServiceName}
			if f.byKey[key] == nil {
				names[key.Registry] = append(names[key.Registry], key.Name)
			}
			f.byKey[key] = append(f.byKey[key], sub)
		}
	}
	return names
}

func (f *follower) follow(as call, names map[string][]string) (stops []func()) {
	for in, all := range names {
		slices.Sort(all)
		stops = append(stops, as.Follow(registry.Subscribe{Registry: in, Names: all, Kind: registry.KindService}, func(changed []string) {
			f.mu.Lock()
			defer f.mu.Unlock()
			for _, name := range changed {
				for _, sub := range f.byKey[registry.Key{Registry: in, Name: name}] {
					sub.changed()
				}
			}
			f.poke()
		}))
	}
	return stops
}

// look pushes a service if it has changed. If the node cannot say which instances
// there are, the client keeps those that it has.
func (f *follower) look(sub *subscription) {
	cl := f.client
	f.mu.Lock()
	c, allowed := f.as, f.allowed
	f.mu.Unlock()
	c.ctx, c.places = cl.ctx, cl.server.places.Load()
	began := time.Now()
	hosts, by, err := c.hosts(sub.service, false)
	hash, took := xxhash.Sum64(hosts)|1, time.Since(began)

	f.mu.Lock()
	// If it is due again and was never told, it was subscribed to anew meanwhile.
	renewed := sub.told == 0 && sub.due.After(time.Now())
	byChance := sub.asksAgain && sub.told != 0 && by == sub.judged
	wanted := allowed.Err() == nil && f.subs[sub.service] == sub && !renewed
	news := err == nil && sub.told != hash && !byChance
	pushes := wanted && news
	if pushes {
		sub.told = hash
	}
	if pushes || sub.told == hash {
		sub.judged = by
	}
	f.mu.Unlock()
	if pushes {
		cl.server.counts.pushes.Add(1)
		cl.push("NotifySubscriberRequest", fields{"serviceInfo": sub.info(hosts), "module": "naming"})
	}

	f.mu.Lock()
	defer f.mu.Unlock()
	switch {
	case !sub.due.IsZero():
	case err != nil || by.unfiltered:
		sub.due, sub.asksAgain = time.Now().Add(lookAgain), false
	case by.unsteady:
		sub.due, sub.asksAgain = time.Now().Add(max(lookAgain, askingShare*took)), true
	}
	sub.looking = false
	f.looks--
	f.poke()
}
