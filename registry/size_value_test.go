package registry_test

import (
	"runtime"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/edgecache/edgecache/registry"
)

func TestSizeOfIsCloseToWhatAValueTakes(t *testing.T) {
	type link struct {
		next *link
		text string
	}
	for name, build := range map[string]func() any{
		"spare capacity": func() any { return make([]byte, 10, 4096) },
		"parts of one array": func() any {
			body := make([]byte, 4096)
			return &struct{ list [][]byte }{[][]byte{body[:100], body, body[2000:]}}
		},
		"a cycle": func() any {
			l := &link{text: strings.Repeat("a", 2000)}
			l.next = &link{next: l, text: l.text}
			return l
		},
		"a map": func() any {
			m := map[string]any{}
			for i := range 80 {
				m[strings.Repeat("k", 30)+strconv.Itoa(i)] = make([]int32, 16)
			}
			return m
		},
		"a record": func() any {
			rec := sealed(plain(10, 3), 7)
			rec.Fragments()
			return [1]*registry.Record{rec}
		},
	} {
		kept := make([]any, 300)
		before := heap()
		for i := range kept {
			kept[i] = build()
		}
		real := float64(heap()-before) / float64(len(kept))
		if size := registry.SizeOf(kept[0]); float64(size) < 0.85*real || float64(size) > 1.15*real {
			t.Errorf("%s: SizeOf is %d, and it takes %.0f bytes", name, size, real)
		}
		runtime.KeepAlive(kept)
	}
}

func TestSizeOfLeavesAloneWhatAMutexProtects(t *testing.T) {
	shared := &struct {
		sync.Mutex
		bytes []byte
	}{bytes: make([]byte, 4096)}
	if size := registry.SizeOf(shared); size > 64 {
		t.Errorf("SizeOf is %d", size)
	}
}

func TestPartsOfTheDocumentsOfARecordAreFree(t *testing.T) {
	b := registry.NewBudget(func() {})
	rec := sealed(&registry.Record{Document: make([]byte, 4096), Versions: []registry.Version{{}, {Document: make([]byte, 4096)}}}, 7)
	b.Hold(rec)
	if rec.Derive(new(registry.Owner), [][]byte{rec.Document[100:], rec.Versions[1].Document}); b.Bytes() > 256 {
		t.Errorf("%d bytes are charged", b.Bytes())
	}
}
