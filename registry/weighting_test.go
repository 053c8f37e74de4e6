package registry_test

import (
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

// withFirst returns the weightings of a record, with another one for its first instance.
func withFirst(rec *registry.Record, first registry.Weighting) []registry.Weighting {
	list := []registry.Weighting{first}
	for _, in := range rec.Instances[1:] {
		list = append(list, in.Weighting())
	}
	return list
}

func TestAReweightedRecordIsAnotherAnswerUnderTheSameIndex(t *testing.T) {
	rec := sealed(plain(3, 3), 7)
	own, before := rec.Instances[0].Weighting(), rec.Fragments().All()
	if rec.Reweighted(withFirst(rec, own)) != rec || rec.IsReweighted() {
		t.Error("its own weights give another record")
	}
	tags := map[string]bool{rec.Fragments().ETag(): true}
	for _, w := range []registry.Weighting{{Weight: 250}, {Weight: 251}, {Weight: 250, Priority: 1}} {
		next, elsewhere := rec.Reweighted(withFirst(rec, w)), sealed(plain(3, 3), 8).Reweighted(withFirst(rec, w))
		if tag := next.Fragments().ETag(); tags[tag] || tag != elsewhere.Fragments().ETag() || next.Index != 7 || !next.WithIndex(9).IsReweighted() {
			t.Errorf("%v: the ETag %s and the index %d, after %v", w, tag, next.Index, tags)
		}
		tags[next.Fragments().ETag()] = true
		sel := registry.Selection{All: true}
		if sel.DropStandbys(next); sel.Len(next) != 3-int(w.Priority) || !strings.Contains(next.Fragments().All(), `"weight":2.5`) {
			t.Errorf("%v: %d instances are no standbys in %s", w, sel.Len(next), next.Fragments().All())
		}
	}
	if rec.Instances[0].Weighting() != own || rec.Fragments().All() != before {
		t.Error("the record has changed")
	}
}

func TestARecordKeepsFewReweightedCopiesWithinItsBudget(t *testing.T) {
	b, records := limited(1<<30, 1)
	rec := records[0]
	first := withFirst(rec, registry.Weighting{Weight: 1000})
	kept := rec.Reweighted(first)
	one := b.Bytes()
	if kept.Derive(new(registry.Owner), make([]byte, 4096)); one == 0 || b.Bytes() < one+4096 || rec.Reweighted(first) != kept {
		t.Errorf("a copy is charged %d bytes, and %d with a value of its own", one, b.Bytes())
	}
	for weight := range uint32(1000) {
		rec.Reweighted(withFirst(rec, registry.Weighting{Weight: 1000 + weight}))
	}
	if b.Bytes() > 17*one+2*4096 {
		t.Errorf("%d bytes are charged, and one copy has %d", b.Bytes(), one)
	}
	if b.Release(rec); b.Bytes() != 0 {
		t.Errorf("%d bytes are charged after the release", b.Bytes())
	}
}

func TestFindingAReweightedCopyAllocatesNothing(t *testing.T) {
	testkit.WithoutRace(t)
	rec := sealed(plain(3, 3), 7)
	a, b := withFirst(rec, registry.Weighting{Weight: 1}), withFirst(rec, registry.Weighting{Weight: 2})
	if n := testing.AllocsPerRun(10, func() { rec.Reweighted(a); rec.Reweighted(b) }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

func TestEachFilterGetsTheWeightsOfThoseBeforeIt(t *testing.T) {
	double := func(end error) registry.NamedFilter {
		return registry.NamedFilter{Filter: registry.FilterFunc(func(_ registry.Attrs, rec *registry.Record, sel *registry.Selection) error {
			sel.Reweighted = rec.Reweighted(withFirst(rec, registry.Weighting{Weight: 2*rec.Instances[0].Weight + 1}))
			return end
		})}
	}
	rec, out := sealed(plain(3, 3), 7), registry.Result{}
	if err := registry.Judge([]registry.NamedFilter{double(nil), double(registry.ErrFinal), double(nil)}, nil, rec, &anyHealth.Select, &out); err != nil {
		t.Fatal(err)
	}
	if got, want := out.Record.Instances[0].Weight, 4*rec.Instances[0].Weight+3; got != want || out.Original() != rec {
		t.Errorf("the weight is %d, want %d; the original is the record: %t", got, want, out.Original() == rec)
	}
	other := sealed(plain(1, 1), 8)
	if err := registry.Judge(nil, nil, other, &anyHealth.Select, &out); err != nil || out.Original() != other {
		t.Errorf("a result that is used again has its former record: %v", err)
	}
}
