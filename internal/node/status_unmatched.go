package node

import (
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/config"
	"github.com/edgecache/edgecache/internal/model/unmatched"
	"github.com/edgecache/edgecache/registry"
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
		if end := strings.IndexAny(key.Name, "?#"); end >= 0 && mirrors[key.Registry] {
			key.Name = key.Name[:end] // filters and tokens see only the path
		}
		patterns.Try(config.KnownName{Key: key, FoldCase: foldCase})
		names++
	}
	return names
}

// unmatched returns the rules, patterns and names of the configuration that have matched nothing.
func (n *Node) unmatched() []registry.Unmatched {
	list := n.patterns.unmatched(n.cache)
	for _, p := range n.mirrors.list() {
		list = append(list, p.server.Unmatched()...)
	}
	list = slices.Concat(list, n.server.Unmatched(), n.waivers.Unmatched())
	if n.dns != nil {
		list = append(list, n.dns.Unmatched()...)
	}
	return list
}
