package registry

import (
	"encoding/binary"
	"slices"
)

// A Weighting is the weight and the priority of an instance, as in [Instance].
type Weighting struct {
	Weight   uint32
	Priority uint16
}

// Weighting returns the weight and the priority of the instance.
func (in *Instance) Weighting() Weighting { return Weighting{in.Weight, in.Priority} }

// mostReweighted is how many copies with other weights a record keeps.
const mostReweighted = 16

// A reweightedCopy is kept with the record that it was made of.
type reweightedCopy struct{ *Record }

// Reweighted returns a sealed record whose instances have other weights and priorities: the
// list has one item for each instance. If none differs, it returns r. The copy has the index and the
// documents of r, and a hash of its own that is equal on all nodes.
//
// The record keeps some copies, so that equal lists share one, with its JSON and all else that
// is derived from it. Finding such a copy allocates nothing.
func (r *Record) Reweighted(list []Weighting) *Record {
	if r.isWeighted(list) {
		return r
	}
	var few [mostReweighted]*Owner
	owners := few[:0]
	if set := r.derived.Load(); set != nil {
		for _, d := range set.values {
			if kept, ok := d.value.(reweightedCopy); ok {
				if kept.isWeighted(list) {
					d.markUsed()
					return kept.Record
				}
				owners = append(owners, d.owner)
			}
		}
	}
	next := r.reweight(list)
	for ; len(owners) >= mostReweighted; owners = owners[1:] {
		victim := next.hash % uint64(len(owners)) // as good as a random one
		owners[victim].Retire()
		owners[victim] = owners[0]
	}
	r.Derive(&Owner{}, reweightedCopy{next})
	return next
}

// IsReweighted reports whether the record comes from [Record.Reweighted]. The weights in its
// documents are then not those of its instances.
func (r *Record) IsReweighted() bool { return r.reweighted }

func (r *Record) isWeighted(list []Weighting) bool {
	for i := range r.Instances {
		if r.Instances[i].Weighting() != list[i] {
			return false
		}
	}
	return true
}

func (r *Record) reweight(list []Weighting) *Record {
	next := r.WithIndex(r.Index)
	next.Instances, next.reweighted, next.ranked = slices.Clone(r.Instances), true, false
	content := binary.BigEndian.AppendUint64(make([]byte, 0, 8+6*len(list)), r.hash)
	for i := range next.Instances {
		w := list[i]
		next.Instances[i].Weight, next.Instances[i].Priority = w.Weight, w.Priority
		next.ranked = next.ranked || w.Priority != list[0].Priority
		content = binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint32(content, w.Weight), w.Priority)
	}
	next.hash = hashBytes(content)
	return next
}
