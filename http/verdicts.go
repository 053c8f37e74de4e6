package http

import (
	"cmp"
	"errors"
	"hash/maphash"
	"strings"
	"sync"
	"time"

	"github.com/edgecache/edgecache/registry"
)

const (
	// Those who wait ask about unsteady verdicts every retryEvery, but spend at most one
	// part in askingShare of their time on that.
	askingShare = 20
	// A verdict that has changed is asked for so often again. If these differ, chance
	// decides it, and not time. It then moves no index for chanceLasts, or no client could wait.
	chanceAsks  = 8
	chanceLasts = time.Minute

	mostVerdicts = 1024 // of one record, in each of its two tables
	verdictBytes = 128
)

// askingPause returns the pause after unsteady verdicts were asked for since began.
func (s *Server) askingPause(began time.Time) time.Duration {
	return max(cmp.Or(time.Duration(s.askEvery.Load()), retryEvery), askingShare*time.Since(began))
}

// A verdict has hashes of the instances that the filters have left, and of the weights
// and priorities that they have given.
type verdict struct{ set, order, weights uint64 }

func verdictOf(out *registry.Result, err error) (v verdict) {
	if err != nil {
		return v
	}
	v.set, v.order, v.weights = 1, 1, out.Record.Hash()
	for at := range out.Selection.Len(out.Record) {
		if !out.Selection.All {
			at = int(out.Selection.Picks[at])
		}
		hash := maphash.Comparable(verdictSeed, at)
		v.set, v.order = v.set+hash, v.order*31+hash
	}
	return v
}

var verdictSeed = maphash.MakeSeed()

// A lastVerdict is what equal requests for one record have got.
type lastVerdict struct {
	verdict
	index                                 uint64    // under which they get it; 0: that of the record
	randomSet, randomOrder, randomWeights time.Time // until when these count as picked by chance
}

func (l *lastVerdict) differs(v verdict) bool {
	if v.set != l.set {
		return time.Now().After(l.randomSet)
	}
	if v.weights != l.weights && time.Now().After(l.randomWeights) {
		return true
	}
	return v.order != l.order && time.Now().After(l.randomOrder)
}

// recordVerdicts are kept with a record that has had unsteady verdicts.
type recordVerdicts struct {
	growth registry.Growth
	*verdictTable
}

// A verdictTable forgets the requests that have not come while mostVerdicts others did.
type verdictTable struct {
	mu          sync.Mutex // protects the fields below
	recent, old map[uint64]lastVerdict
	index       uint64          // the highest that was given
	raised      *registry.Owner // keeps the copy of the record under that index
}

// noteVerdict gives an answer a higher index if equal requests have got another verdict
// before. So all who follow an index hear of it, in every protocol.
func (r reader) noteVerdict(fs *filterSet, q *registry.Query, by caller, out *registry.Result, err error) {
	if !fs.unsteady.Load() {
		fs.unsteady.Store(true)
	}
	if errors.Is(err, registry.ErrFilterFailed) {
		return
	}
	rec, filters := out.Original(), r.filters()
	kept, ok := rec.Derived(&fs.verdicts).(*recordVerdicts)
	if !ok {
		kept = rec.Derive(&fs.verdicts, &recordVerdicts{verdictTable: &verdictTable{}}).(*recordVerdicts)
	}
	key, got := requestHash(filters, by, &q.Select), verdictOf(out, err)
	last := kept.last(key, got)
	if last.differs(got) {
		now := askAgain(filters, by, rec, &q.Select, last)
		if now.verdict != last.verdict {
			fs.moves.Add(1)
		}
		// Consul's clients go on waiting if the contentBits are the same.
		next := func(above uint64) uint64 {
			return r.control.NextIndex()&^contentBits | (max(above, out.Index)+2)&contentBits
		}
		if last = kept.replace(key, now, next); last.differs(got) {
			return // it has been overtaken, and must not get the index of its successor
		}
	}
	if last.index > out.Index {
		out.Index, out.Record = last.index, kept.copyOf(out.Record, last.index)
	}
}

// askAgain returns last with the verdict that holds at present, or with what is left to chance.
func askAgain(filters []registry.NamedFilter, by caller, rec *registry.Record, s *registry.Select, last lastVerdict) lastVerdict {
	var out registry.Result
	ask := func() verdict {
		err := registry.Judge(filters, by, rec, s, &out)
		return verdictOf(&out, err)
	}
	first, until := ask(), time.Now().Add(chanceLasts)
	for range chanceAsks - 1 {
		v := ask()
		if v.set != first.set {
			last.randomSet, last.randomOrder, last.randomWeights = until, until, until
			return last
		}
		if v.order != first.order {
			last.randomOrder = until
		}
		if v.weights != first.weights {
			last.randomWeights = until
		}
	}
	if last.differs(first) {
		last.verdict = first
	}
	return last
}

// last returns the last verdict of a request. For a new request, that is got.
func (t *recordVerdicts) last(key uint64, got verdict) lastVerdict {
	t.mu.Lock()
	defer t.mu.Unlock()
	last, ok := t.recent[key]
	if ok {
		return last
	}
	if last, ok = t.old[key]; !ok {
		last = lastVerdict{verdict: got, index: t.index}
	}
	t.putLocked(key, last)
	return last
}

func (t *recordVerdicts) putLocked(key uint64, last lastVerdict) {
	before := len(t.recent) + len(t.old)
	if t.recent == nil || len(t.recent) >= mostVerdicts {
		t.recent, t.old = map[uint64]lastVerdict{}, t.recent
	}
	t.recent[key] = last
	t.growth.Add((len(t.recent) + len(t.old) - before) * verdictBytes)
}

// replace notes the verdict of a request, under a higher index if it is another one. Many
// requests see the same change, so they share an index that is new to each.
func (t *recordVerdicts) replace(key uint64, now lastVerdict, next func(above uint64) uint64) lastVerdict {
	t.mu.Lock()
	defer t.mu.Unlock()
	last, ok := t.recent[key]
	if !ok {
		last = t.old[key]
	}
	if now.index = last.index; now.verdict != last.verdict {
		if last.index == t.index {
			if t.raised != nil {
				t.raised.Retire()
			}
			t.index, t.raised = next(t.index), &registry.Owner{}
		}
		now.index = t.index
	}
	t.putLocked(key, now)
	return now
}

// copyOf returns the record under another index, which is a part of its JSON.
func (t *recordVerdicts) copyOf(rec *registry.Record, index uint64) *registry.Record {
	t.mu.Lock()
	highest, owner := t.index, t.raised
	t.mu.Unlock()
	if index != highest {
		return rec.WithIndex(index)
	}
	kept := rec.Derived(owner)
	if kept == nil {
		kept = rec.Derive(owner, rec.WithIndex(index))
	}
	return kept.(*registry.Record)
}

// requestHash returns a hash of what a request selects, and of what filters read of it.
func requestHash(filters []registry.NamedFilter, by caller, s *registry.Select) uint64 {
	h := uint64(s.Health)
	add := func(texts ...string) {
		for _, text := range texts {
			h = maphash.Comparable(verdictSeed, [2]uint64{h, maphash.String(verdictSeed, text)})
		}
	}
	add(s.Version, s.Zone, s.Port)
	if add(s.Tags...); s.Expr != nil {
		add(s.Expr.Text())
	}
	for i := range filters {
		f := &filters[i]
		if f.Private {
			add(by.ClientZone(), by.ClientToken())
			h ^= maphash.Comparable(verdictSeed, by.ClientIP().As16())
		}
		for name := range strings.SplitSeq(f.Varies, ", ") {
			value, _ := by.Header(name)
			add(value)
		}
		for _, name := range f.Parameters {
			value, _ := by.Query(name)
			add(value)
		}
	}
	return h
}
