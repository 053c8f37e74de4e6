package node

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/duty"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/feed"
)

// feeds are the feeds that a node follows: the topics in the configuration, and
// registries that tell which of their names change.
type feeds struct {
	mu   sync.Mutex // protects list
	list []*feed.Follower

	// tell gets what all followers have last reported.
	tell func(own []duty.Duty, leases []duty.Lease)

	reporting sync.Mutex // protects the fields below, and is held while tell runs
	own       []duty.Duty
	leases    []duty.Lease
}

// replace ends the followers, and starts others. A topic remembers its place, so
// it goes on there.
func (fs *feeds) replace(by []feed.Options) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	for _, f := range fs.list {
		f.Close()
	}
	fs.list = fs.list[:0]
	fs.reset(by)
	for i, o := range by {
		o.Report = func(own duty.Duty, l duty.Lease) { fs.report(i, own, l) }
		fs.list = append(fs.list, feed.Start(o))
	}
}

// reset tells of followers that have not begun.
func (fs *feeds) reset(by []feed.Options) {
	fs.reporting.Lock()
	defer fs.reporting.Unlock()
	own, leases := make([]duty.Duty, len(by)), make([]duty.Lease, len(by))
	for i, o := range by {
		own[i] = duty.Duty{Name: o.Name, Fingerprint: o.Fingerprint, Reaches: true}
		leases[i] = duty.Lease{Feed: o.Name, Registry: o.Registry}
	}
	fs.own, fs.leases = own, leases
	fs.tell(slices.Clone(own), slices.Clone(leases))
}

func (fs *feeds) report(i int, own duty.Duty, l duty.Lease) {
	fs.reporting.Lock()
	defer fs.reporting.Unlock()
	fs.own[i], fs.leases[i] = own, l
	fs.tell(slices.Clone(fs.own), slices.Clone(fs.leases))
}

// tellOfFeeds tells the other members what this node can read, and the cache who
// reads for it.
func (n *Node) tellOfFeeds(own []duty.Duty, leases []duty.Lease) {
	n.announce(func(a *duty.Announcement) { a.Feeds = own })
	n.cache.SetFeeds(leases)
}

// startFeeds replaces the node's followers. The feed of a registry has the
// fingerprint of that registry, so the cache must have it by now.
func (n *Node) startFeeds(list []feed.Options) {
	for i, o := range list {
		list[i].Fingerprint = cmp.Or(o.Fingerprint, n.cache.Fingerprint(o.Registry))
	}
	n.feeds.replace(list)
}

// status returns the state of all feeds.
func (fs *feeds) status() []registry.FeedStatus {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	var list []registry.FeedStatus
	for _, f := range fs.list {
		list = append(list, f.Status())
	}
	return list
}

// degraded returns what is wrong with feeds.
func (fs *feeds) degraded() (reasons []string) {
	for _, s := range fs.status() {
		switch {
		case s.State == "down":
			reasons = append(reasons, fmt.Sprintf("feed %s down: %s", s.Name, s.LastError))
		case s.LastError != "":
			reasons = append(reasons, fmt.Sprintf("feed %s: %s", s.Name, s.LastError))
		}
	}
	return reasons
}

// openFeeds prepares the feeds of a configuration. regs are the registries that
// were opened for it. Nothing is followed yet.
func (n *Node) openFeeds(cfg *Config, regs []cache.Registry) ([]feed.Options, error) {
	var list []feed.Options
	for _, r := range regs {
		if f, ok := r.Source.(registry.Feed); ok && r.Watch {
			list = append(list, n.feed(feed.Options{Name: r.Name, Registry: r.Name, Mode: registry.ModeVerify, Feed: newNamedFeed(f, r.Ask)}))
		}
	}
	for i := range cfg.Registries {
		purges, err := purgeFeeds(cfg.Registries[i].purges(), regs[i])
		if err != nil {
			return nil, err
		}
		for _, o := range purges {
			list = append(list, n.feed(o))
		}
	}
	for i := range cfg.Feeds {
		f := &cfg.Feeds[i]
		mode, err := registry.ParseMode(f.Mode)
		if err != nil {
			return nil, err
		}
		mapper, err := f.Compile()
		if err != nil {
			return nil, err
		}
		opened, err := feedTypes()[f.Type].open(f, mapper, parts{log: n.log, alone: n.alone(), store: storeOf(f, regs)})
		if err != nil {
			return nil, fmt.Errorf("feed %s: %w", f.Name, err)
		}
		list = append(list, n.feed(feed.Options{Name: f.Name, Fingerprint: f.fingerprint(), Registry: f.Registry, Mode: mode,
			Feed: feed.Topic(opened), Writes: f.writing().Write}))
	}
	return list, nil
}

// alone returns what tells the node from others that share its configuration, but
// no cluster.
func (n *Node) alone() string {
	if n.gossip != nil {
		return ""
	}
	return "." + n.options.Name
}

// feed completes the options of a feed with what all of them share.
func (n *Node) feed(o feed.Options) feed.Options {
	o.Node, o.Cache, o.Synced, o.Logger = n.options.Name, n.cache, n.synced, n.log
	if n.audit != nil {
		o.Cache = heardFeed{n.cache, o.Name, n}
	}
	if n.gossip != nil {
		o.Spread, o.Duties = n.spread, n.gossip.Duties
	}
	return o
}

// spreadLimit is how long a feed waits for the other nodes before it goes on
// without remembering its place. They answer within milliseconds, unless too many
// are down.
const spreadLimit = time.Second

// spread reports whether a majority of the nodes has an invalidation on disk.
func (n *Node) spread(ctx context.Context, id string) bool {
	ctx, cancel := context.WithTimeout(ctx, spreadLimit)
	defer cancel()
	_, err := n.cache.Await(ctx, id, registry.LevelQuorum)
	return err == nil
}
