package node

import (
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/model/unmatched"
	"github.com/edgecache/edgecache/node/config"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/feed"
	"github.com/edgecache/edgecache/registry/feed/nats"
)

// scanRate is how many names a second are held against a pattern, however often dashboards ask.
const scanRate = 100_000

// namePatterns holds the patterns of the configuration against the names that the cache knows.
type namePatterns struct {
	patterns atomic.Pointer[unmatched.Patterns[config.KnownName]]

	mu       sync.Mutex // lets one scan or reload run at a time
	nextScan time.Time
}

func (p *namePatterns) list() unmatched.Patterns[config.KnownName] {
	if patterns := p.patterns.Load(); patterns != nil {
		return *patterns
	}
	return nil
}

func (p *namePatterns) configure(cfg *config.Config) {
	p.mu.Lock()
	defer p.mu.Unlock()
	next := cfg.NamePatterns()
	next.Inherit(p.list())
	p.patterns.Store(&next)
	p.nextScan = time.Time{}
}

// try is for the names that the cache never sees.
func (p *namePatterns) try(key registry.Key) { p.list().Try(config.KnownName{Key: key}) }

func (p *namePatterns) unmatched(c *cache.Cache) []registry.Unmatched {
	p.mu.Lock()
	defer p.mu.Unlock()
	open := slices.DeleteFunc(slices.Clone(p.list()), (*unmatched.Pattern[config.KnownName]).Matched)
	if len(open) > 0 && time.Now().After(p.nextScan) {
		tries := tryNames(open, c) * len(open)
		p.nextScan = time.Now().Add(min(time.Duration(tries/scanRate)*time.Second, time.Minute))
	}
	return open.Unmatched()
}

func tryNames(patterns unmatched.Patterns[config.KnownName], c *cache.Cache) (names int) {
	mirrors := map[string]bool{}
	for _, r := range c.Registries() {
		mirrors[r.Name] = r.Kind == registry.KindResponse
		patterns.Try(config.KnownName{Key: registry.Key{Registry: r.Name}})
	}
	for key, foldCase := range c.KnownNames() {
		rec := c.Peek(key)
		if end := strings.IndexAny(key.Name, "?#"); end >= 0 && mirrors[key.Registry] {
			key.Name = key.Name[:end] // filters and tokens see only the path
		}
		patterns.Try(config.KnownName{Key: key, FoldCase: foldCase, Record: rec})
		names++
	}
	return names
}

// unmatched returns the rules, patterns and names of the configuration that have matched nothing.
func (n *Node) unmatched() []registry.Unmatched {
	list := slices.Concat(n.patterns.unmatched(n.cache), n.unmatchedInAdapters(), n.feeds.unmatched())
	for _, p := range n.mirrors.list() {
		list = append(list, n.mirrors.config.Load().WithoutProfilePatterns(p.name, p.server.Unmatched())...)
	}
	list = slices.Concat(list, n.server.Unmatched(), n.waivers.Unmatched())
	if n.dns != nil {
		list = append(list, n.dns.Unmatched()...)
	}
	return list
}

// An adapter with UnmatchedOptions applies some of its options itself. The keys are those within its section.
type matchingAdapter interface{ UnmatchedOptions() []registry.Unmatched }

func (n *Node) unmatchedInAdapters() (list []registry.Unmatched) {
	for name, s := range n.running.inOrder() {
		if a, ok := s.Adapter.(matchingAdapter); ok {
			list = append(list, within("registries."+name, a.UnmatchedOptions())...)
		}
	}
	return list
}

// unmatched leaves out the feeds that this node does not read, because it sees none of their messages.
func (fs *feeds) unmatched() (list []registry.Unmatched) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	for _, f := range fs.list {
		if f.unmatched != nil && f.follower.Status().State != "standby" {
			list = append(list, f.unmatched()...)
		}
	}
	return list
}

// unmatchedOfTopic also names the subject of NATS, which the server evaluates.
func unmatchedOfTopic(f *config.Feed, m *feed.Mapper) func() []registry.Unmatched {
	return func() (list []registry.Unmatched) {
		if o, ok := f.Options.(*nats.Options); ok && o.Subject != nats.Defaults().Subject && !m.HadMessage() {
			list = append(list, registry.Unmatched{Key: "subject", Value: o.Subject, Hint: "the server has sent no message for it"})
		}
		return within("feeds."+f.Name, append(list, m.Unmatched()...))
	}
}

// within puts the key of a section before those in a list.
func within(section string, list []registry.Unmatched) []registry.Unmatched {
	for i := range list {
		list[i].Key = section + "." + list[i].Key
	}
	return list
}
