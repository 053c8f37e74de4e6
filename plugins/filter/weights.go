package filter

import (
	"errors"
	"fmt"
	"math"

	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// Weights and priorities say which instances clients prefer, as their order does. So they are a
// part of the verdict, with its permission, its memo and its min_keep. The guest sets them through
// imports while it decides, since out has no room for them, and a host that lacks the imports
// refuses the module. An instance whose weight the guest sets to 0 counts as dropped.

// hostCalls returns the imports that only filters have.
func hostCalls() map[string]guest.HostCall {
	return map[string]guest.HostCall{"weight_set": setWeight, "priority_set": setPriority}
}

// A weights has what the guest has set in a call of ec_filter.
type weights struct {
	rec   *registry.Record // nil: no such call is under way
	all   bool             // as in the call's selection
	picks []int32

	list []registry.Weighting // one for each instance of the record; empty: the guest has set nothing
	err  error                // the guest's first mistake
}

func (w *weights) begin(rec *registry.Record, sel *registry.Selection) {
	w.rec, w.all, w.picks, w.list, w.err = rec, sel.All, sel.Picks, w.list[:0], nil
}

// end keeps an idle guest from holding the record in memory.
func (w *weights) end() { w.rec, w.picks = nil, nil }

func setWeight(of *guest.Instance, stack []uint64) {
	i, weight := of.Outer.(*instance), uint32(stack[1])
	if was, to := i.weights.at(uint32(stack[0])); to != nil {
		to.Weight = weight
		i.weights.note(i.gen.allow(guest.MayReorder, weight != was.Weight), "weights need reorder")
		i.weights.note(i.gen.allow(guest.MayDrop, drops(was, *to)), "a weight of 0 needs drop")
	}
}

func setPriority(of *guest.Instance, stack []uint64) {
	i, priority := of.Outer.(*instance), uint32(stack[1])
	if priority > math.MaxUint16 {
		i.weights.note(bad("it sets the priority %d", int32(priority)), "0 to 65535 is expected")
	}
	if was, to := i.weights.at(uint32(stack[0])); to != nil {
		to.Priority = uint16(priority)
		i.weights.note(i.gen.allow(guest.MayReorder, to.Priority != was.Priority), "priorities need reorder")
	}
}

// at returns the weighting that the record has for an instance of the frame, and where its
// new one goes. That is nil if there is no such instance. Outside of ec_filter, at ends the call.
func (w *weights) at(position uint32) (was registry.Weighting, to *registry.Weighting) {
	if w.rec == nil {
		panic(errors.New("weights and priorities can be set only in " + guest.ExportFilter))
	}
	sel := registry.Selection{All: w.all, Picks: w.picks}
	if n := sel.Len(w.rec); int64(position) >= int64(n) {
		w.note(bad("it sets the weight or priority of instance %d of %d", int32(position), n), "they count from 0")
		return was, nil
	}
	if len(w.list) == 0 {
		for i := range w.rec.Instances {
			w.list = append(w.list, w.rec.Instances[i].Weighting())
		}
	}
	at := inRecord(&sel, int32(position))
	return w.rec.Instances[at].Weighting(), &w.list[at]
}

// note keeps a mistake, which may be nil, unless there was an earlier one.
func (w *weights) note(mistake error, advice string) {
	if mistake != nil && w.err == nil {
		w.err = fmt.Errorf("%w; %s", mistake, advice)
	}
}

// inRecord returns where the record has the instance that is at a position in the frame.
func inRecord(sel *registry.Selection, position int32) int32 {
	if sel.All {
		return position
	}
	return sel.Picks[position]
}

// drops reports whether a change takes all traffic from an instance.
func drops(was, is registry.Weighting) bool { return is.Weight == 0 && was.Weight > 0 }

// left returns how many of the selected instances a decision leaves. Call it before apply.
func (d *decision) left(rec *registry.Record, sel *registry.Selection) int {
	kept := len(d.picks)
	if d.pass {
		kept = sel.Len(rec)
	}
	if len(d.weights) == 0 {
		return kept
	}
	left := kept
	for position := range int32(kept) {
		if !d.pass {
			position = d.picks[position]
		}
		if at := inRecord(sel, position); drops(rec.Instances[at].Weighting(), d.weights[at]) {
			left--
		}
	}
	return left
}
