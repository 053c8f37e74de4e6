package scratch_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/edgecache/edgecache/cache/internal/scratch"
	"github.com/edgecache/edgecache/registry"
)

type file []byte

func (f file) WriteScratch(b []byte, at int64)     { copy(f[at:at+int64(len(b))], b) }
func (f file) ReadScratch(b []byte, at int64) bool { return copy(b, f[at:]) == len(b) }

func newRing(t *testing.T, f file) *scratch.Ring {
	r, err := scratch.New(f, int64(len(f)), 1<<10)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestRingGivesTheLastValueOfAKeyOrNone(t *testing.T) {
	r, rng := newRing(t, make(file, 16<<10)), rand.New(rand.NewPCG(1, 2))
	last, found := map[registry.Key][]byte{}, 0
	for step := range 50_000 {
		k := registry.Key{Registry: "r", Name: fmt.Sprintf("<%d>", rng.IntN(200))}
		switch rng.IntN(8) {
		case 0:
			r.Drop(k)
			delete(last, k)
		case 1, 2, 3:
			value := fmt.Appendf(nil, "%s%*d", k.Name, rng.IntN(300), step)
			if p := r.Reserve(len(value)); p != 0 {
				last[k] = bytes.Clone(value)
				r.Set(k, p)
				if early := r.Read(p, nil); early != nil {
					t.Fatalf("step %d: %q before the write", step, early)
				}
				r.Write(p, value)
			}
		default:
			p := r.Find(k)
			if p == 0 {
				break
			}
			if got := r.Read(p, nil); bytes.HasPrefix(got, []byte(k.Name)) {
				if found++; !bytes.Equal(got, last[k]) {
					t.Fatalf("step %d: got %q, want %q", step, got, last[k])
				}
			}
		}
	}
	if found < 1000 {
		t.Errorf("only %d values were found", found)
	}
}

func TestFileShowsNothingOfAValue(t *testing.T) {
	f := make(file, 1<<20)
	r, want := newRing(t, f), bytes.Repeat([]byte("secret"), scratch.MaxValue)[:scratch.MaxValue]
	p := r.Reserve(len(want))
	r.Write(p, bytes.Clone(want))
	if !bytes.Equal(r.Read(p, nil), want) || bytes.Contains(f, []byte("secret")) {
		t.Error("the longest value is not read back, or the file shows it")
	}
	if newRing(t, f).Read(p, nil) != nil || r.Reserve(len(want)+1) != 0 {
		t.Error("another ring can read it, or a longer value gets a place")
	}
}
