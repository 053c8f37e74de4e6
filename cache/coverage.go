package cache

import (
	"context"
	"slices"
	"time"

	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/internal/model/coverage"
	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/registry"
)

// These bound the cost of a forecast. If memory lacks more keys of a registry, a sample stands for them.
const (
	maxDiskChecks = 256
	maxPeerChecks = 128 // each may bring a whole record
	checkTimeout  = 2 * time.Second
)

// A tier is a place where a lookup in an outage looks for a copy.
type tier uint8

const (
	tierMemory tier = iota
	tierDisk
	tierPeers
)

// A forecast judges the copies of one registry. It asks no source, and neither stores nor uses an entry.
type forecast struct {
	*core
	disk    *disk // nil: no store
	peers   *peers
	mirrors *mirrors
	u       *upstream
	naming  *mirror.Options // nil: u is no mirror, or has no port here
}

// Coverage forecasts for each registry what its last reads would get if it failed now. reads returns
// those, and naming the options of a mirror's port, or nil. For a merge, all parts fail.
func (c *Cache) Coverage(ctx context.Context, reads func(source string) []traffic.Read, naming func(source string) *mirror.Options) (list []registry.Coverage) {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	all := c.ups.Load().all
	for _, u := range all {
		sample := reads(u.Name)
		for _, merge := range all {
			if merge.has(u) {
				sample = slices.Concat(sample, reads(merge.Name))
			}
		}
		f := forecast{core: &c.core, disk: c.disk, peers: c.peers, mirrors: c.mirrors, u: u, naming: naming(u.Name)}
		keys := coverage.Keys(sample)
		f.judgeAll(ctx, keys)
		summary := coverage.Summarize(u.Name, keys)
		summary.Names = f.heldNames(ctx)
		list = append(list, summary)
	}
	return list
}

// judgeAll sets the copy of each key that has no cause yet.
func (f forecast) judgeAll(ctx context.Context, keys []*coverage.Key) {
	open := slices.DeleteFunc(slices.Clone(keys), func(k *coverage.Key) bool { return k.Cause != "" })
	open = f.judgeIn(ctx, tierMemory, open)
	if f.disk != nil {
		open = f.judgeIn(ctx, tierDisk, coverage.Thin(open, maxDiskChecks))
	}
	if f.opts.Cluster != nil && f.u.heir == nil { // a parent would pass a leaf's question on to the source
		open = f.judgeIn(ctx, tierPeers, coverage.Thin(open, maxPeerChecks))
	}
	for _, k := range open {
		if k.Cause == coverage.Missing {
			k.Cause = f.whyMissing(k)
		}
	}
}

// judgeIn returns the keys for which a lookup would go on to the next tier.
func (f forecast) judgeIn(ctx context.Context, in tier, keys []*coverage.Key) (open []*coverage.Key) {
	for _, k := range keys {
		found := f.judge(ctx, in, k)
		if k.Cause == "" || found.Cause != coverage.Missing {
			k.Copy = found
		}
		outdated := k.Cause == coverage.Purged || k.Cause == coverage.TooOld || k.Cause == coverage.Forbidden
		if k.Cause == coverage.Missing || outdated && f.u.can.Exact {
			open = append(open, k)
		}
	}
	return open
}

func (f forecast) whyMissing(k *coverage.Key) coverage.Cause {
	switch {
	case k.HasFailed():
		return coverage.Failed
	case f.lacksRoom():
		return coverage.NoRoom
	}
	return coverage.Missing
}

func (f forecast) lacksRoom() bool {
	_, diskFull := f.disk.headroom()
	return diskFull && !f.mem.hasRoom(0)
}

// heldNames counts the listed names of which this node has a copy for an outage.
func (f forecast) heldNames(ctx context.Context) *registry.HeldNames {
	list := f.u.list.newest.Load()
	if list == nil || len(list.names) == 0 {
		return nil
	}
	n := &registry.HeldNames{Listed: len(list.names)}
	var evicted []string
	for _, name := range list.names {
		e := f.find(ctx, tierMemory, name)
		if !e.known() {
			evicted = append(evicted, name)
		} else if f.judgeEntry(e, -1).Cause == "" {
			n.Held++
		}
	}
	checks, found := min(len(evicted), maxDiskChecks), 0
	for i := range checks {
		e := f.find(ctx, tierDisk, evicted[i*len(evicted)/checks])
		if f.judgeEntry(e, -1).Cause == "" {
			found++
		}
	}
	if found > 0 {
		n.Held += found * len(evicted) / checks
	}
	n.Estimated = found > 0 && checks < len(evicted) || ctx.Err() != nil
	if found < checks {
		n.Remedy = f.remedyForNames()
	}
	return n
}

func (f forecast) remedyForNames() string {
	u := f.u
	copies, failed := u.warm.counts()
	census := u.warm.census.Load()
	sweeping := census != nil && copies >= u.WarmUpTo && copies+failed < census.names
	switch {
	case f.lacksRoom():
		return coverage.NoRoom.Remedy()
	case u.heir != nil: // the cause may lie with any node above
		return ""
	case !u.keepsAll():
		return "`warm: auto` keeps a copy of each"
	case u.sparesAll() && sweeping:
		return "a higher `warm_rate` loads the rest sooner"
	}
	return ""
}
