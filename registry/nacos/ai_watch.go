package nacos

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/watch"
	"github.com/edgecache/edgecache/registry"
)

// anew is the number of polls after which a watch asks again for versions that
// have not changed. Their times count whole seconds, and may hide a second change.
const anew = 30

// pushedVersions is for how many of the newest versions Nacos pushes replicas, beside the latest.
const pushedVersions = 8

// A poller follows names for one caller of Watch.
type poller struct {
	catalog *Catalog
	tracker *watch.Tracker
	known   map[string][]edition // what Nacos said about each name

	follower *follower
	conn     *conn                // has the subscriptions; nil: none
	names    map[service][]string // whose replicas each subscribed service has
	hosts    map[service]string   // as they were last pushed
}

// Watch follows names, at least one, by asking for them at regular times, and when
// Nacos pushes their replicas. An error of one name does not end the watch.
func (c *Catalog) Watch(ctx context.Context, _ registry.Revision, names []string, emit func(registry.Event)) error {
	if len(names) == 0 {
		return c.client.upstream(ctx, errors.New("watch without names: Nacos tells no changes of all at once"))
	}
	p := &poller{catalog: c, tracker: watch.New(names, emit), known: map[string][]edition{}, follower: newFollower(), hosts: map[service]string{}}
	defer p.subscribe(ctx, nil)
	for polls := 0; ; polls++ {
		if polls%anew == 0 {
			clear(p.known)
		}
		if err := watch.Poll(ctx, func() error { return p.pollAll(ctx, names) }); err != nil {
			return err
		}
		if err := p.followPushes(ctx); err != nil {
			return err
		}
		c.source.leaveHTTP(ctx)
	}
}

// pollAll makes one round.
func (p *poller) pollAll(ctx context.Context, names []string) error {
	for _, name := range names {
		err := p.poll(ctx, name)
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case err != nil:
			return err
		}
	}
	p.tracker.End(ctx)
	return nil
}

// poll asks for a name and reports it if it has changed.
func (p *poller) poll(ctx context.Context, name string) error {
	rec, editions, err := p.catalog.read(ctx, name, p.known[name])
	if err == nil {
		p.known[name] = editions
	} else {
		delete(p.known, name)
	}
	return p.tracker.Report(name, rec, err, errors.Is(err, registry.ErrDeleted))
}

// followPushes reports the names whose replicas change, until the next round is due.
func (p *poller) followPushes(ctx context.Context) error {
	c := p.catalog.client
	due, lost := time.After(retry.Jitter(c.options.Poll, pollJitter)), c.lost()
	if lost != nil {
		p.subscribe(ctx, c.rpc.Load())
	}
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-c.ctx.Done():
			return c.upstream(ctx, errClosed)
		case <-due:
			return nil
		case <-lost:
			return nil
		case <-p.follower.news:
		}
		for _, name := range p.changed() {
			if err := watch.Poll(ctx, func() error { return p.poll(ctx, name) }); err != nil {
				return cmp.Or(ctx.Err(), err)
			}
		}
	}
}

// changed returns the names for which Nacos has pushed other replicas. The first state of a
// service counts too, because it may have changed before the subscription.
func (p *poller) changed() (names []string) {
	for srv, st := range p.catalog.source.board.take(p.follower) {
		if p.names[srv] != nil && p.hosts[srv] != string(st.hosts) {
			p.hosts[srv] = string(st.hosts)
			names = append(names, p.names[srv]...)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// subscribe follows the replicas of the known names on a connection or, for nil, on none.
func (p *poller) subscribe(ctx context.Context, cn *conn) {
	s, wanted := p.catalog.source, p.replicas()
	for srv := range p.names {
		if cn != p.conn || wanted[srv] == nil {
			s.unsubscribe(p.conn, srv, p.follower)
			delete(p.names, srv)
			delete(p.hosts, srv)
		}
	}
	if cn == nil {
		return
	}
	for srv := range wanted {
		if p.names[srv] != nil {
			continue
		}
		if err := s.subscribe(ctx, cn, srv, p.follower); err != nil {
			s.options.Logger.Debug("replicas are only polled", "registry", s.options.Name, "service", srv.name, "error", err)
		}
	}
	p.conn, p.names = cn, wanted
}

func (p *poller) replicas() map[service][]string {
	names := map[service][]string{}
	for name, editions := range p.known {
		for i, e := range editions {
			if e.latest || i >= len(editions)-pushedVersions {
				for _, srv := range p.catalog.kind.services(p.catalog, name, e) {
					if !slices.Contains(names[srv], name) { // versions may share a service
						names[srv] = append(names[srv], name)
					}
				}
			}
		}
	}
	return names
}
