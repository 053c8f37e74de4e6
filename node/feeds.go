package node

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/node/config"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/feed"
	"github.com/edgecache/edgecache/registry/redis"
)

// An openFeed is a feed that can be followed.
type openFeed struct {
	feed.Options
	settings string          // a digest of all that it was opened with
	source   registry.Source // of the registry that it reads or writes; nil: it uses none

	unmatched func() []registry.Unmatched // nil: it has no mapping
}

// sameAs reports whether the follower of f can go on in place of one for next.
func (f *openFeed) sameAs(next *openFeed) bool {
	return f.Name == next.Name && f.Fingerprint == next.Fingerprint && f.settings == next.settings && f.source == next.source
}

// A followedFeed is a feed with its follower.
type followedFeed struct {
	openFeed
	follower *feed.Follower

	// These are what the follower has last reported. feeds.reporting protects them.
	own   ownership.Capability
	lease ownership.Lease
}

// feeds are the feeds that a node follows: the topics in the configuration, and
// registries that tell which of their names change.
type feeds struct {
	// tell gets what all followers have last reported.
	tell func(own []ownership.Capability, leases []ownership.Lease)

	mu        sync.Mutex      // held while followers start and end
	reporting sync.Mutex      // held while tell runs
	list      []*followedFeed // changes under both locks
}

// replace makes the node follow these feeds, and no others. The follower of an unchanged
// feed goes on, because a new one would have to assume that it has missed changes.
func (fs *feeds) replace(by []openFeed) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	var next []*followedFeed
	for _, o := range by {
		if i := slices.IndexFunc(fs.list, func(f *followedFeed) bool { return f.sameAs(&o) }); i >= 0 {
			next = append(next, fs.list[i])
			continue
		}
		next = append(next, &followedFeed{openFeed: o,
			own: ownership.Capability{Name: o.Name, Fingerprint: o.Fingerprint, Reaches: true}, lease: ownership.Lease{Feed: o.Name, Registry: o.Registry}})
	}
	for _, f := range fs.list {
		if !slices.Contains(next, f) {
			f.follower.Close()
		}
	}
	fs.report(func() { fs.list = next })
	for _, f := range next {
		if f.follower == nil {
			f.Report = func(own ownership.Capability, l ownership.Lease) { fs.report(func() { f.own, f.lease = own, l }) }
			f.follower = feed.Start(f.Options)
		}
	}
}

// opened returns the feeds that are followed.
func (fs *feeds) opened() (list []openFeed) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	for _, f := range fs.list {
		list = append(list, f.openFeed)
	}
	return list
}

// report makes a change, and then tells of all feeds.
func (fs *feeds) report(change func()) {
	fs.reporting.Lock()
	defer fs.reporting.Unlock()
	change()
	own, leases := make([]ownership.Capability, len(fs.list)), make([]ownership.Lease, len(fs.list))
	for i, f := range fs.list {
		own[i], leases[i] = f.own, f.lease
	}
	fs.tell(own, leases)
}

// tellOfFeeds tells the other members what this node can read, and the cache who
// reads for it.
func (n *Node) tellOfFeeds(own []ownership.Capability, leases []ownership.Lease) {
	n.announce(func(a *ownership.Announcement) { a.Feeds = own })
	n.cache.SetFeeds(leases)
}

// startFeeds replaces the node's followers. The feed of a registry has the
// fingerprint of that registry, so the cache must have it by now.
func (n *Node) startFeeds(list []openFeed) {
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
		list = append(list, f.follower.Status())
	}
	return list
}

// faults returns what is wrong with feeds.
func (fs *feeds) faults() (list []fault.Fault) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	for _, f := range fs.list {
		list = append(list, f.follower.Faults()...)
	}
	return list
}

// openFeeds prepares the feeds of a configuration. regs are the registries that
// were opened for it. Nothing is followed yet.
func (n *Node) openFeeds(cfg *config.Config, regs []cache.Registry) ([]openFeed, error) {
	var list []openFeed
	for _, r := range regs {
		if f, ok := r.Source.(registry.Feed); ok && r.Watch {
			o := feed.Options{Name: r.Name, Registry: r.Name, Mode: registry.ModeVerify, Feed: newNamedFeed(f, r.Ask)}
			list = append(list, openFeed{Options: n.feed(o), source: r.Source})
		}
	}
	for i := range cfg.Registries {
		purges, err := purgeFeeds(cfg.Registries[i].Purges(), regs[i])
		if err != nil {
			return nil, err
		}
		for _, f := range purges {
			f.Options = n.feed(f.Options)
			list = append(list, f)
		}
	}
	for i := range cfg.Feeds {
		topic, err := n.openFeed(&cfg.Feeds[i], regs)
		if err != nil {
			return nil, err
		}
		list = append(list, topic)
	}
	return list, nil
}

func (n *Node) openFeed(f *config.Feed, regs []cache.Registry) (openFeed, error) {
	mode, err := registry.ParseMode(f.Mode)
	if err != nil {
		return openFeed{}, err
	}
	mapping := f.Mapping
	mapping.AnyKey = takesAnyKey(regs, f.Registry)
	mapper, err := mapping.Compile()
	if err != nil {
		return openFeed{}, err
	}
	topic, p := openFeed{settings: f.SettingsDigest(), unmatched: unmatchedOfTopic(f, mapper)}, parts{log: n.log, alone: n.alone()}
	for _, r := range regs {
		// A source stays only while the key ask does, so comparing it covers that key too.
		if target, ok := r.Source.(*redis.Source); ok && r.Name == f.Registry && f.Writing().Write {
			topic.source, p.store = target, namedStore{target.Ordered(f.Writing().History), r.Ask}
		}
	}
	opened, err := openTopic(f, mapper, p)
	if err != nil {
		return openFeed{}, fmt.Errorf("feed %s: %w", f.Name, err)
	}
	topic.Options = n.feed(feed.Options{Name: f.Name, Fingerprint: f.Fingerprint(), Registry: f.Registry, Mode: mode,
		Feed: feed.Topic(opened), Writes: f.Writing().Write})
	return topic, nil
}

// takesAnyKey reports whether a registry does, or a part of it. Without a name, any registry counts.
func takesAnyKey(regs []cache.Registry, name string) bool {
	return slices.ContainsFunc(regs, func(r cache.Registry) bool {
		if name != "" && r.Name != name {
			return false
		}
		return r.Source != nil && r.Source.Can().AnyKey || slices.ContainsFunc(r.Of, func(part string) bool { return takesAnyKey(regs, part) })
	})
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
	o.Node, o.Cache, o.Synced, o.Recovered, o.Logger = n.options.Name, n.cache, n.synced, n.cache.Recovered, n.log
	if n.audit != nil {
		o.Cache = heardFeed{n.cache, o.Name, n}
	}
	if n.gossip != nil {
		o.Spread, o.Ownership = n.spread, n.gossip.Ownership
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
