package cache

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// lookupMerged answers from a merge: it unites the records of the merge's
// parts. The answer is as old as the oldest of them, and stale if one of them
// is. A part that does not have the name adds nothing. A part that is down
// makes the answer partial if the cache holds nothing of it. If the cache holds
// a record that is too old for the query, so is the merge.
func (c *Cache) lookupMerged(ctx context.Context, u *upstream, q *registry.Query, now, until time.Duration, f *found) {
	var (
		records [8]*registry.Record
		parts   = records[:0]
		down    found
		isDown  bool
		absent  found
		p       found
		united  = found{class: classFound, hit: true, ttl: 1<<63 - 1}
	)
	for _, part := range u.parts {
		if !part.covers("", q.Name) {
			continue
		}
		p = found{}
		c.lookupServed(ctx, part, q, now, until, &p)
		united.hit = united.hit && p.unasked()
		switch p.class {
		case classDown:
			if !isDown || p.withheld && !down.withheld {
				down, isDown = p, true
			}
		case classAbsent:
			p.index = max(p.index, absent.index)
			p.share(&absent)
			absent = p
		case classFound:
			parts = append(parts, p.rec)
			united.add(&p)
		}
		now = c.now()
	}
	switch {
	case len(parts) > 0 && !down.withheld:
		if isDown {
			united.details |= registry.DetailPartial
		}
		united.rec = c.derived.merged(u, q.Name, parts)
		united.index = united.rec.Index
		*f = united
	case isDown:
		*f = down
	default:
		u.flaws.note(q.Name, "")
		*f = absent
		f.class, f.hit = classAbsent, f.hit || f.fwdStatus == 0
		f.details |= registry.DetailNegative
	}
}

// unite makes one record of several. If several parts have a value for the same
// metadata key, the earlier part wins. The document comes from one part, and so do
// the versions.
func unite(key registry.Key, kind registry.Kind, parts []*registry.Record) *registry.Record {
	out := &registry.Record{Key: key, Kind: kind, Wishes: registry.NoWishes}
	tags, metadata := map[string]bool{}, map[string]string{}
	for _, p := range parts {
		for k, v := range p.Metadata.All() {
			if _, taken := metadata[k]; !taken {
				metadata[k] = v
			}
		}
		for _, t := range p.Tags {
			if !tags[t] {
				tags[t] = true
				out.Tags = append(out.Tags, t)
			}
		}
		if out.Document == nil && p.Document != nil {
			out.Document, out.MediaType = p.Document, p.MediaType
		}
		if out.Versions == nil {
			out.Versions = p.Versions
		}
		if out.Revision.Token != "" {
			out.Revision.Token += " "
		}
		out.Revision.Token += strconv.FormatUint(p.Hash(), 16)
	}
	out.Metadata = registry.MetadataOf(metadata)
	uniteInstances(out, parts)
	return out
}

// uniteInstances gives out the instances of the parts. Their ids get the name of
// their part as a prefix. Of those with the same address and port, the earliest
// wins. If there are more than a record may have, the last ones are left out and
// noted as a flaw.
func uniteInstances(out *registry.Record, parts []*registry.Record) {
	type place struct {
		address string
		port    uint16
	}
	var documented *registry.Record // the part whose document out has, in which its spans stay valid
	taken, tooMany := map[place]bool{}, 0
	for _, p := range parts {
		if documented == nil && p.Document != nil {
			documented = p
		}
		for i := range p.Instances {
			in := p.Instances[i]
			if main := in.Main(); main.Address != "" {
				at := place{main.Address, main.Port}
				if taken[at] {
					continue
				}
				taken[at] = true
			}
			if len(out.Instances) == registry.MaxInstances {
				tooMany++
				continue
			}
			in.ID = p.Key.Registry + "/" + in.ID
			if p != documented {
				in.Raw = registry.Span{}
			}
			out.Instances = append(out.Instances, in)
		}
	}
	if tooMany > 0 {
		out.Flaws = []registry.Flaw{{Where: "instances", Err: fmt.Errorf("the last %d: a service has %d at most, also in a merge", tooMany, registry.MaxInstances)}}
	}
}
