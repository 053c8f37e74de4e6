package nacos

import (
	"context"
	"errors"

	"github.com/edgecache/edgecache/internal/model/watch"
	"github.com/edgecache/edgecache/registry"
)

// anew is the number of polls after which a watch asks again for versions that
// have not changed. Their times count whole seconds, and may hide a second change.
const anew = 30

// A poller follows names for one caller of Watch.
type poller struct {
	catalog *Catalog
	tracker *watch.Tracker
	known   map[string][]edition // what Nacos said about each name
}

// Watch follows names, at least one, by asking for them at regular times. An
// error of one name does not end the watch.
func (c *Catalog) Watch(ctx context.Context, _ registry.Revision, names []string, emit func(registry.Event)) error {
	if len(names) == 0 {
		return c.client.upstream(ctx, errors.New("watch without names: Nacos tells no changes of all at once"))
	}
	p := &poller{catalog: c, tracker: watch.New(names, emit), known: map[string][]edition{}}
	for polls := 0; ; polls++ {
		if polls%anew == 0 {
			clear(p.known)
		}
		if err := watch.Poll(ctx, func() error { return p.pollAll(ctx, names) }); err != nil {
			return err
		}
		if err := c.source.rest(ctx, c.client.lost()); err != nil {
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

// poll asks for a name and reports it if it has changed. That a name is gone is
// never sure: a server that has just started may not have read its data yet.
func (p *poller) poll(ctx context.Context, name string) error {
	rec, editions, err := p.catalog.read(ctx, name, p.known[name])
	if err == nil {
		p.known[name] = editions
	} else {
		delete(p.known, name)
	}
	return p.tracker.Report(name, rec, err, false)
}
