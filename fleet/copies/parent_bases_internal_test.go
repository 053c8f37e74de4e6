package copies

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

func value(name string, document []byte) *registry.Record {
	rec := &registry.Record{Key: registry.Key{Registry: "r", Name: name}, Kind: registry.KindValue, Document: document, Wishes: registry.NoWishes}
	rec.Seal(1)
	return rec
}

func TestBasesAreSharedAndBounded(t *testing.T) {
	b := newBases()
	var one, other holdings
	document := make([]byte, 20_000)
	first, second := value("a", document), value("a", append([]byte("new"), document...))
	b.note(&one, first.Key, first)
	b.note(&other, first.Key, first.WithIndex(7))
	if d := b.difference(&one, second, false); len(b.byID) != 1 || &d[0] != &b.difference(&other, second, false)[0] {
		t.Errorf("%d bases, or two differences", len(b.byID))
	}
	for i := range mostHoldings + 100 {
		rec := value(fmt.Sprint(i), document)
		b.note(&one, rec.Key, rec)
	}
	if b.bytes > mostBaseBytes || len(one.byKey) > mostHoldings {
		t.Errorf("%d bytes, and %d bases of one leaf", b.bytes, len(one.byKey))
	}
	b.end(&one)
	b.end(&other)
	if b.note(&one, first.Key, first); b.bytes != 0 || len(b.byID) != 0 {
		t.Errorf("%d bytes in %d bases remain", b.bytes, len(b.byID))
	}
}

func TestADifferenceLeadsToItsRecordOrToAnError(t *testing.T) {
	testkit.WithoutRace(t)
	random := rand.New(rand.NewPCG(1, 2))
	for _, size := range []int{5000, 200_000, 2_000_000} {
		document := make([]byte, size)
		rand.NewChaCha8([32]byte{}).Read(document)
		from, to := value("a", document), value("a", slices.Insert(slices.Clone(document), size/3, 1, 2, 3))
		d := differ(from, to)
		if got, err := patch(from.Key, from.WithIndex(9), d); err != nil || !bytes.Equal(got.Document, to.Document) || len(d) > 1000 {
			t.Fatalf("%d bytes: a difference of %d, %v", size, len(d), err)
		}
		if _, err := patch(from.Key, value("a", document[1:]), d); err == nil {
			t.Errorf("%d bytes: another base fits", size)
		}
		for range 500_000 / size {
			damaged := slices.Clone(d)
			if damaged[1+random.IntN(len(d)-1)] = byte(random.Uint32()); entrySize(damaged) > mostBase {
				continue
			}
			if got, err := patch(from.Key, from, damaged); err == nil && !bytes.Equal(got.Document, to.Document) {
				t.Fatalf("%x leads to another record", damaged)
			}
		}
	}
}
