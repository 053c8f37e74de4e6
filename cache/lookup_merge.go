package cache

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unsafe"

	"github.com/edgecache/edgecache/internal/base/bounded"
	"github.com/edgecache/edgecache/registry"
	"github.com/maypok86/otter/v2"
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
		u.dataErrors.note(q.Name, "")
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
// their part as a prefix. Of parts with the same address and port, the earliest
// wins. If there are more than a record may have, the last ones are left out and
// noted as a data error.
func uniteInstances(out *registry.Record, parts []*registry.Record) {
	type place struct {
		address string
		port    uint16
	}
	var documented *registry.Record // the part whose document out has, in which its spans stay valid
	taken, tooMany := map[place]*registry.Record{}, 0
	for _, p := range parts {
		if documented == nil && p.Document != nil {
			documented = p
		}
		for i := range p.Instances {
			in := p.Instances[i]
			if main := in.Main(); main.Address != "" {
				at := place{main.Address, main.Port}
				if owner := taken[at]; owner != nil && owner != p {
					continue
				}
				taken[at] = p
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
		out.DataErrors = []registry.DataError{{Where: "instances", Err: fmt.Errorf("the last %d: a service has %d at most, also in a merge", tooMany, registry.MaxInstances)}}
	}
}

// A derived answer is computed from entries: it is the union of several, or the
// record of one under another index. Each lookup still judges the entries
// themselves, so a derived answer need not be invalidated.
//
// It refers to no record of an entry, which it would keep alive after an eviction.
type derived struct {
	index uint64
	size  uint32 // bytes charged in memory

	parts []identity       // of a union
	rec   *registry.Record // the union

	registry string         // of the record that gets another index; "": absence, or a union
	hash     uint64         // of that record
	copies   registry.Owner // keeps with that record its copy under the index
}

// An identity tells a record from others. A later record may have the same address,
// but then not the same content and index too.
type identity struct {
	address     uintptr
	hash, index uint64
}

func identityOf(rec *registry.Record) identity {
	return identity{uintptr(unsafe.Pointer(rec)), rec.Hash(), rec.Index}
}

// unites reports whether v is the union of these records.
func (v *derived) unites(parts []*registry.Record) bool {
	return slices.EqualFunc(v.parts, parts, func(id identity, rec *registry.Record) bool { return id == identityOf(rec) })
}

// A derivedTable keeps derived answers within a share of the memory budget.
type derivedTable struct {
	*core
	table bounded.Table[registry.Key, *derived]
}

// derivedShare is the part of the memory budget for derived answers, if several
// registries are configured.
const derivedShare = 0.15

func newDerivedTable(c *core) (*derivedTable, error) {
	d := &derivedTable{core: c}
	var err error
	d.table, err = otter.New(&otter.Options[registry.Key, *derived]{
		MaximumWeight: 1,
		Weigher:       func(_ registry.Key, v *derived) uint32 { return v.size },
		OnAtomicDeletion: func(e otter.DeletionEvent[registry.Key, *derived]) {
			e.Value.copies.Retire()
			c.mem.extras.release(&c.mem.extras.others, e.Value.rec, e.Value.size)
			if e.WasEvicted() {
				c.mem.noteForgotten(e.Value.index)
			}
		},
	})
	return d, err
}

// derivedOverhead is the bytes of a derived answer itself and of its node in the table.
const derivedOverhead = 200

// charged returns v, which is about to be stored, after it has been counted.
func (d *derivedTable) charged(k registry.Key, v *derived) *derived {
	n := derivedOverhead + len(k.Name) + cap(v.parts)*int(unsafe.Sizeof(identity{}))
	if v.rec != nil {
		n += v.rec.Size()
	}
	v.size = uint32(min(n, maxEntryCharged))
	d.mem.extras.hold(&d.mem.extras.others, v.rec, v.size)
	d.mem.balance()
	return v
}

// enable reserves a share of the memory budget for derived answers, or nothing
// if on is false. It returns the size of that share.
func (d *derivedTable) enable(on bool, memory registry.Size) (reserved uint64) {
	if !on {
		d.table.SetMaximum(1)
		return 0
	}
	reserved = uint64(float64(memory) * derivedShare)
	d.table.SetMaximum(reserved)
	return reserved
}

// indexed returns rec with an index that belongs to the name and not to the
// registry, because the next lookup may find the name in another registry. As
// long as the index of rec is greater than all before, that is rec itself.
func (d *derivedTable) indexed(scope, name string, rec *registry.Record) *registry.Record {
	v, ok := bounded.Direct(d.table).GetIfPresent(registry.Key{Registry: scope, Name: name})
	if !ok || !v.describes(rec) {
		v = d.indexAnew(registry.Key{Registry: scope, Name: strings.Clone(name)}, rec)
	}
	if v.index == rec.Index {
		return rec
	}
	if kept, ok := rec.Derived(&v.copies).(*registry.Record); ok {
		return kept
	}
	return rec.Derive(&v.copies, rec.WithIndex(v.index)).(*registry.Record)
}

// describes reports whether the name had this content, so that it keeps its index.
func (v *derived) describes(rec *registry.Record) bool {
	return v.hash == rec.Hash() && v.registry == rec.Key.Registry
}

func (d *derivedTable) indexAnew(key registry.Key, rec *registry.Record) *derived {
	v, _ := d.table.Compute(key, func(old *derived, exists bool) (*derived, otter.ComputeOp) {
		if exists && old.describes(rec) {
			return old, otter.CancelOp
		}
		n := &derived{registry: rec.Key.Registry, hash: rec.Hash(), index: rec.Index}
		if exists && old.index >= rec.Index || !exists && rec.Index <= d.mem.forgotten.Load() {
			n.index = d.clock.Next(rec.Hash())
		}
		return d.charged(key, n), otter.WriteOp
	})
	return v
}

// absence returns the index of a name that no registry has. last is the index
// of the absence in the last registry that was asked.
func (d *derivedTable) absence(scope, name string, last uint64) uint64 {
	if v, ok := bounded.Direct(d.table).GetIfPresent(registry.Key{Registry: scope, Name: name}); ok && v.registry == "" {
		return v.index
	}
	if last > d.mem.forgotten.Load() {
		if _, ok := bounded.Direct(d.table).GetIfPresent(registry.Key{Registry: scope, Name: name}); !ok {
			return last // clients have never seen another answer, so there is nothing to remember
		}
	}
	key := registry.Key{Registry: scope, Name: strings.Clone(name)}
	v, _ := d.table.Compute(key, func(old *derived, exists bool) (*derived, otter.ComputeOp) {
		if exists && old.registry == "" {
			return old, otter.CancelOp
		}
		return d.charged(key, &derived{index: d.clock.Next(0)}), otter.WriteOp
	})
	return v.index
}

// merged returns the union of the parts. It is computed again only when one of
// them has changed.
func (d *derivedTable) merged(u *upstream, name string, parts []*registry.Record) *registry.Record {
	if v, ok := bounded.Direct(d.table).GetIfPresent(registry.Key{Registry: u.Name, Name: name}); ok && v.unites(parts) {
		return v.rec
	}
	return d.mergeAnew(u, strings.Clone(name), slices.Clone(parts))
}

func (d *derivedTable) mergeAnew(u *upstream, name string, parts []*registry.Record) *registry.Record {
	key := registry.Key{Registry: u.Name, Name: name}
	made, leftOut := false, ""
	v, _ := d.table.Compute(key, func(old *derived, exists bool) (*derived, otter.ComputeOp) {
		if exists && old.unites(parts) {
			return old, otter.CancelOp
		}
		rec := unite(key, u.Kind, parts)
		made, leftOut = true, describeDataErrors(rec.DataErrors)
		if h := rec.ContentHash(); exists && old.rec != nil && old.rec.Hash() == h {
			rec.Seal(old.index)
		} else {
			rec.Seal(d.clock.Next(h))
		}
		n := &derived{rec: rec, index: rec.Index}
		for _, part := range parts {
			n.parts = append(n.parts, identityOf(part))
		}
		return d.charged(key, n), otter.WriteOp
	})
	if made {
		u.dataErrors.note(name, leftOut)
	}
	return v.rec
}
