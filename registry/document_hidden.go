package registry

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sync"
)

// ErrHiddenDocument is the error for a document that cannot be had without the instances that a filter
// hides from the client. It matches [ErrNoDocument].
var ErrHiddenDocument = fmt.Errorf("%w that the filters let this client see", ErrNoDocument)

// judgements lets a document of which nothing is hidden be served without an allocation.
var judgements = sync.Pool{New: func() any { return new(Result) }}

// hiddenOf returns the positions of the instances that filters hide from a request, and the filters that have
// failed. A document has all instances, so the filters judge all, whatever the request selects. The instances in
// granted are not hidden, since a filter that picks by chance has already given them to this request.
func hiddenOf(filters []NamedFilter, attrs Attrs, rec *Record, granted []int32) (hidden map[int32]bool, unfiltered []string, err error) {
	hides := func(f NamedFilter) bool { return !f.NeverDrops && !f.OnlyPrefers && f.covers(rec.Key) }
	if len(rec.Instances) == 0 || !slices.ContainsFunc(filters, hides) {
		return nil, nil, nil
	}
	out := judgements.Get().(*Result)
	defer func() {
		out.Answer = Answer{}
		judgements.Put(out)
	}()
	out.Record, out.Filters, out.Vary, out.Selection = rec, out.Filters[:0], "", Selection{All: true, Picks: out.Selection.Picks[:0]}
	if err := out.filter(filters, attrs, true); err != nil || out.Selection.Len(rec) == len(rec.Instances) {
		return nil, out.Unfiltered(), err
	}
	hidden = map[int32]bool{}
	for at := range int32(len(rec.Instances)) {
		hidden[at] = true
	}
	for _, at := range slices.Concat(out.Selection.Picks, granted) {
		delete(hidden, at)
	}
	return hidden, out.Unfiltered(), nil
}

// documentWithout returns the record's own document without some instances. That takes a JSON list whose elements are known
// by [Instance.Raw]. In any other document an instance may be named anywhere, so the result is nil.
func (r *Record) documentWithout(hidden map[int32]bool) []byte {
	dropped := map[Span]bool{} // by elements, each of which may describe several instances
	for i := range r.Instances {
		if raw := r.Instances[i].Raw; raw.Len > 0 && int(raw.Off)+int(raw.Len) <= len(r.Document) {
			dropped[raw] = dropped[raw] || hidden[int32(i)]
		}
	}
	if len(dropped) == 0 {
		return nil
	}
	var elements [][]byte
	for _, raw := range slices.SortedFunc(maps.Keys(dropped), func(a, b Span) int { return cmp.Compare(a.Off, b.Off) }) {
		if !dropped[raw] {
			elements = append(elements, r.Document[raw.Off:raw.Off+raw.Len])
		}
	}
	return slices.Concat([]byte("["), bytes.Join(elements, []byte(",")), []byte("]"))
}

// isRemoved reports whether filters have rewritten the hidden instances out of a document: each had an
// address in it, and has none afterwards.
func (r *Record) isRemoved(hidden map[int32]bool, before, after []byte) bool {
	for at := range hidden {
		endpoints := r.Instances[at].Endpoints
		isIn := func(doc []byte) bool {
			return slices.ContainsFunc(endpoints, func(e Endpoint) bool { return bytes.Contains(doc, []byte(cmp.Or(e.Address, e.URL))) })
		}
		if !isIn(before) || isIn(after) {
			return false
		}
	}
	return true
}
