package cache

import (
	"context"
	"math"
	"time"

	"github.com/edgecache/edgecache/cache/coverage"
	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/variant"
	"github.com/edgecache/edgecache/registry"
)

// These bound the cost of a forecast. If memory lacks more keys of a registry, a sample stands for them.
const (
	maxDiskChecks = 256
	maxPeerChecks = 128 // each is a question to all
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
	moment  time.Duration   // the cache time at which the outage would have begun
	visit   variant.Request // of the read that is being judged
}

// Coverage forecasts for each registry what its last reads would have got in an outage. sample returns
// those, and naming the options of a mirror's port, or nil. For a merge, all parts fail.
func (c *Cache) Coverage(ctx context.Context, sample func(source string) traffic.Sample, naming func(source string) *mirror.Options) (list []registry.Coverage) {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	all, samples := c.ups.Load().all, map[*upstream]traffic.Sample{}
	for _, u := range all {
		samples[u] = sample(u.Name)
	}
	for _, u := range all {
		own, others := []traffic.Sample{samples[u]}, []traffic.Sample(nil)
		for _, other := range all {
			if other.has(u) {
				own = append(own, samples[other])
			} else if other != u && other.can.Exact && u.can.Exact {
				others = append(others, samples[other])
			}
		}
		outage := coverage.LookBack(u.Name, time.Now(), own, others)
		outage.OfLeaf, outage.Real = u.heir != nil, u.heir == nil && !u.merges() && !u.reaches()
		f := forecast{core: &c.core, disk: c.disk, peers: c.peers, mirrors: c.mirrors, u: u, naming: naming(u.Name), moment: c.times.at(outage.Moment)}
		outage.Mirror = f.naming
		f.judgeAll(ctx, outage)
		summary := outage.Summarize()
		summary.Names = f.heldNames(ctx)
		list = append(list, summary)
	}
	return list
}

// judgeAll sets the copies of the keys.
func (f forecast) judgeAll(ctx context.Context, o *coverage.Outage) {
	o.LacksRoom = f.lacksRoom()
	f.judgeIn(ctx, tierMemory, o.Open(math.MaxInt, func(*coverage.Key) bool { return true }))
	if f.disk != nil {
		f.judgeIn(ctx, tierDisk, o.Open(maxDiskChecks, func(k *coverage.Key) bool { return f.goesOn(tierDisk, k) }))
	}
	if f.opts.Cluster != nil && f.u.heir == nil { // a parent would pass a leaf's question on to the source
		f.judgeIn(ctx, tierPeers, o.Open(maxPeerChecks, func(k *coverage.Key) bool { return f.goesOn(tierPeers, k) }))
	}
}

// goesOn reports whether a lookup in the outage would have gone on to a tier. A record has only one
// copy on this node, but a response may have variants.
func (f forecast) goesOn(to tier, k *coverage.Key) bool {
	switch k.Cause {
	case coverage.Missing:
		return true
	case coverage.New:
		return to == tierPeers || f.u.can.Exact
	case coverage.Purged, coverage.TooOld, coverage.Forbidden:
		return f.u.can.Exact
	case "", coverage.Absent, coverage.Unsynced, coverage.Unchecked:
		return false
	}
	return k.StrangersCopy != "" // its own name has only a marker
}

// judgeIn keeps what an earlier tier has found, unless this one has an answer or that one had nothing.
func (f forecast) judgeIn(ctx context.Context, in tier, keys []*coverage.Key) {
	for _, k := range keys {
		if found := f.judge(ctx, in, k); in == tierMemory || found.Cause == "" || k.Cause == coverage.Missing {
			k.Copy = found
		}
	}
}

func (f forecast) lacksRoom() bool {
	_, diskFull := f.disk.headroom()
	return diskFull && !f.mem.hasRoom(0)
}

// heldNames counts the listed names of which this node has a copy for an outage.
func (f forecast) heldNames(ctx context.Context) *registry.HeldNames {
	f.moment = forever
	list := f.u.list.newest.Load()
	if list == nil || len(list.names) == 0 {
		return nil
	}
	n := &registry.HeldNames{Listed: len(list.names)}
	var evicted []string
	for _, name := range list.names {
		e := f.find(ctx, tierMemory, name)
		switch cause := f.judgeEntry(e, -1).Cause; {
		case cause == coverage.Absent: // it was deleted after the list came
			n.Listed--
		case !e.known():
			evicted = append(evicted, name)
		case cause == "":
			n.Held++
		}
	}
	if n.Listed == 0 {
		return nil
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
		n.Remedy = coverage.Remedy(f.settingsForNames())
	}
	return n
}

func (f forecast) settingsForNames() traffic.Settings {
	u := f.u
	copies, failed := u.warm.counts()
	census := u.warm.census.Load()
	sweeping := census != nil && copies >= u.WarmUpTo && copies+failed < census.names
	switch {
	case f.lacksRoom():
		return traffic.Memory
	case u.heir != nil: // the cause may lie with any node above
		return 0
	case !u.keepsAll():
		return traffic.WarmAuto
	case u.sparesAll() && sweeping:
		return traffic.WarmRate
	}
	return 0
}
