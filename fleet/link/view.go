package link

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/model/releases"
	"github.com/edgecache/edgecache/registry"
)

// These bound what a leaf says, so that the longest page fits into one frame.
const (
	mostProblems = 6
	problemBytes = 1500    // of one leaf
	remedyBytes  = 750     // likewise
	pageProblems = 200_000 // bytes, after which a page ends
	mostVersions = 16
	mostMissing  = 16
	mostCounted  = 1_000_000
	mostMS       = 1e12
)

// A Report is what a leaf says of its state.
type Report struct {
	Synced   bool     `json:"synced"`
	Problems []string `json:"problems,omitempty"`
	DelayMS  float64  `json:"delay_ms,omitempty"` // of invalidations
	IsParent bool     `json:"is_parent,omitempty"`
	Stops    bool     `json:"stops,omitempty"` // it is the last one, and the leaf will not be missed

	Plugins []registry.LeafPlugin `json:"plugins,omitempty"`
	Faults  []registry.Fault      `json:"faults,omitempty"` // Problems as values
}

// clean cuts a report down to what every parent hears. If it is still too long, the texts stand for the faults.
func (r *Report) clean() {
	r.Problems, r.Plugins, r.Faults = cleanProblems(r.Problems), cleanPlugins(r.Plugins), cleanFaults(r.Faults)
	if r.Faults != nil && len(withJSON(nil, r)) > maxReport {
		r.Faults = nil
	}
}

func cleanProblems(said []string) (problems []string) {
	left := problemBytes
	for _, text := range said[:min(len(said), mostProblems)] {
		if text = plain(text, left); text != "" {
			problems, left = append(problems, text), left-len(text)
		}
	}
	return problems
}

// cleanFaults keeps the faults whose texts [cleanProblems] keeps. It drops a remedy rather than cut it short.
func cleanFaults(said []registry.Fault) (faults []registry.Fault) {
	texts, remedies := problemBytes, remedyBytes
	for _, f := range said[:min(len(said), mostProblems)] {
		if len(f.Remedy) > remedies {
			f.Remedy = ""
		}
		f.Kind, f.Cause = registry.FaultKind(plain(string(f.Kind), maxName)), registry.FaultCause(plain(string(f.Cause), maxName))
		f.Subject, f.Text, f.Remedy = plain(f.Subject, maxName), plain(f.Text, texts), plain(f.Remedy, remedies)
		if f.Text != "" {
			faults, texts, remedies = append(faults, f), texts-len(f.Text), remedies-len(f.Remedy)
		}
	}
	return faults
}

func within[T int | int64 | float64](v, most T) T { return min(max(v, 0), most) }

// A page is the answer to a query, for all leaves below one node.
type page struct {
	Totals  registry.FleetTotals  `json:"totals"`
	Leaves  []registry.LeafStatus `json:"leaves"`
	More    bool                  `json:"more,omitempty"`
	Missing []string              `json:"missing,omitempty"`
}

// position orders leaves, and is the cursor of a query.
func position(l *registry.LeafStatus) string {
	rank := "2"
	if !l.Synced {
		rank = "0"
	} else if len(l.Problems) > 0 {
		rank = "1"
	}
	return rank + " " + l.Name + " " + l.ID
}

func selects(q *registry.FleetQuery, l *registry.LeafStatus) bool {
	return strings.Contains(l.Name, q.Contains) && (q.Parent == "" || l.Parent == q.Parent) && position(l) > q.After
}

// add counts a leaf, and lists it if the query selects it.
func (p *page) add(q *registry.FleetQuery, l registry.LeafStatus) {
	p.Totals.Leaves++
	if l.Synced {
		p.Totals.Synced++
	}
	if len(l.Problems) > 0 {
		p.Totals.Problems++
	}
	p.countVersion(l.Version, 1)
	if selects(q, &l) {
		p.Leaves = append(p.Leaves, l)
	}
}

func (p *page) countVersion(version string, n int) {
	t := &p.Totals
	if t.Versions == nil {
		t.Versions = map[string]int{}
	}
	if _, known := t.Versions[version]; !known && len(t.Versions) >= mostVersions {
		version = "other"
	}
	t.Versions[version] += n
}

func (p *page) miss(name string) {
	if len(p.Missing) < mostMissing {
		p.Missing = append(p.Missing, plain(name, maxName))
	}
}

func cleanTotals(t registry.FleetTotals) *registry.FleetTotals {
	n := within(t.Leaves, mostCounted)
	return &registry.FleetTotals{Leaves: n, Synced: within(t.Synced, n), Problems: within(t.Problems, n)}
}

// merge adds the page of another node, of which it believes no size. deeper is how far
// that node is below this one. It returns that node's totals.
func (p *page) merge(q *registry.FleetQuery, from *page, deeper int) *registry.FleetTotals {
	t := cleanTotals(from.Totals)
	p.Totals.Leaves += t.Leaves
	p.Totals.Synced += t.Synced
	p.Totals.Problems += t.Problems
	for _, version := range slices.Sorted(maps.Keys(from.Totals.Versions)) {
		p.countVersion(releases.Number(plain(version, maxName)), within(from.Totals.Versions[version], t.Leaves))
	}
	p.mergePlugins(&from.Totals, t.Leaves)
	for _, name := range from.Missing {
		p.miss(name)
	}
	for _, l := range from.Leaves[:min(len(from.Leaves), q.Limit)] {
		for _, text := range []*string{&l.ID, &l.Name, &l.Parent, &l.Address, &l.Token, &l.Zone, &l.Version} {
			*text = plain(*text, maxName)
		}
		l.ID, l.Version = l.ID[:min(len(l.ID), 10)], releases.Number(l.Version)
		l.Depth, l.Problems, l.Faults = within(l.Depth, MaxDepth)+deeper, cleanProblems(l.Problems), cleanFaults(l.Faults)
		l.ConnectedMS, l.RoundTripMS, l.DelayMS = within(l.ConnectedMS, mostMS), within(l.RoundTripMS, mostMS), within(l.DelayMS, mostMS)
		if l.Below != nil {
			l.Below = cleanTotals(*l.Below)
		}
		if selects(q, &l) {
			p.Leaves = append(p.Leaves, l)
		}
	}
	p.More = p.More || from.More
	if len(p.Leaves) > 2*q.Limit {
		p.trim(q)
	}
	return t
}

// trim orders the leaves, and keeps the first ones.
func (p *page) trim(q *registry.FleetQuery) {
	slices.SortFunc(p.Leaves, func(a, b registry.LeafStatus) int { return cmp.Compare(position(&a), position(&b)) })
	n := 0
	for bytes := 0; n < min(len(p.Leaves), q.Limit) && bytes < pageProblems; n++ {
		bytes += len(strings.Join(p.Leaves[n].Problems, ""))
		if faults := p.Leaves[n].Faults; faults != nil {
			bytes += len(withJSON(nil, faults))
		}
	}
	p.Leaves, p.More = p.Leaves[:n], p.More || n < len(p.Leaves)
}

// next returns the cursor of the page after this one, or "".
func (p *page) next() string {
	if !p.More || len(p.Leaves) == 0 {
		return ""
	}
	return position(&p.Leaves[len(p.Leaves)-1])
}
