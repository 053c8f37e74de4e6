package toolsearch_test

import (
	"fmt"
	"reflect"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/edgecache/edgecache/http/internal/toolsearch"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

func document(name, content string) toolsearch.Document {
	return toolsearch.Document{Key: registry.Key{Name: name}, Bytes: []byte(content), Hash: xxhash.Sum64String(content)}
}

// server returns a server whose tools are given as "name: description".
func server(name string, tools ...string) toolsearch.Document {
	for i, tool := range tools {
		name, description, _ := strings.Cut(tool, ": ")
		tools[i] = fmt.Sprintf(`{"name":%q,"description":%q}`, name, description)
	}
	return document(name, `{"tools":[`+strings.Join(tools, ",")+`]}`)
}

func selectTools(documents ...toolsearch.Document) *toolsearch.Selection {
	return toolsearch.NewCorpus(toolsearch.ReadTools).Select(documents, plenty())
}

func names(hits []toolsearch.Hit) string {
	var names []string
	for _, h := range hits {
		names = append(names, h.Name)
	}
	return strings.Join(names, " ")
}

// memory is only charged under the lock of its corpus.
type memory struct{ limit, charged int }

func plenty() *memory { return &memory{limit: 256 << 20} }

func (m *memory) Charge(bytes int) { m.charged += bytes }
func (m *memory) MemoryLimit() int { return m.limit }

func TestOtherDocumentsHaveNoInfluence(t *testing.T) {
	own := []toolsearch.Document{server("a", "pay: Pays a salary", "list: Lists all"), server("b", "list: Lists all", "plan: Plans a merger")}
	shared := toolsearch.NewCorpus(toolsearch.ReadTools)
	shared.Select([]toolsearch.Document{server("secret", "merger: The merger of salaries, at length", "list"), own[1]}, plenty())
	among, alone := shared.Select(own, plenty()), selectTools(own...)
	shared.Select([]toolsearch.Document{server("later", "merger: salary")}, plenty())
	for _, query := range []string{"salary merger", "merger", "list", "secret"} {
		if got, want := among.Search(query, 3), alone.Search(query, 3); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %+v, and in a corpus of their own %+v", query, got, want)
		}
	}
}

func TestOnlyWhatHasChangedIsReadAgain(t *testing.T) {
	reads, m := 0, &memory{limit: 1 << 30}
	c := toolsearch.NewCorpus(func(name string, document []byte) ([]toolsearch.Draft, bool) {
		reads++
		return toolsearch.ReadTools(name, document)
	})
	all := []toolsearch.Document{server("a", "old: Digs"), server("b", "drill: Digs deep")}
	first, size := c.Select(all, m), m.charged
	for i := range 20 {
		all[0] = server("a", fmt.Sprintf("new%d: Digs", i))
		if got, want := c.Select(all, m).Search("dig", 5), selectTools(all...).Search("dig", 5); !reflect.DeepEqual(got, want) {
			t.Fatalf("after %d changes: %+v, want %+v", i+1, got, want)
		}
	}
	if reads != 22 || m.charged > 2*size {
		t.Errorf("%d documents read, want 22; %d bytes have become %d", reads, size, m.charged)
	}
	if got := names(first.Search("dig", 5)); got != "old drill" {
		t.Errorf("the first selection now finds %q", got)
	}
	if c.Sweep(time.Now(), m); m.charged == 0 {
		t.Error("documents in use were dropped")
	}
	if c.Sweep(time.Now().Add(time.Hour), m); m.charged != 0 {
		t.Errorf("an idle corpus is charged %d bytes", m.charged)
	}
}

func TestWhatDoesNotFitIsUnknown(t *testing.T) {
	c, m, all := toolsearch.NewCorpus(toolsearch.ReadTools), &memory{limit: 64 << 10}, make([]toolsearch.Document, 200)
	for i := range all {
		all[i] = server(fmt.Sprint("s", i), fmt.Sprintf("t%d: Digs", i))
	}
	s := c.Select(all, m)
	if found := len(s.Search("dig", 1000)); found == 0 || s.Unknown == 0 || found+s.Unknown != len(all) || m.charged > m.limit*6/10 {
		t.Errorf("%d found and %d unknown in %d bytes", found, s.Unknown, m.charged)
	}
	if got := names(c.Select(all[199:], m).Search("dig", 5)); got != "t199" {
		t.Errorf("a caller with one server finds %q in a corpus that others have filled", got)
	}
	c.Select(all, m)
	m.limit /= 4
	if c.Select(all, m); m.charged > m.limit*6/10 {
		t.Errorf("%d bytes are charged after the memory has shrunk to %d", m.charged, m.limit)
	}
}

func TestAHugeServerLeavesRoomForOthers(t *testing.T) {
	tools := make([]string, 100)
	for i := range tools {
		tools[i] = fmt.Sprintf("t%d: Digs %d1 %d2 %d3 %d4", i, i, i, i, i)
	}
	c, m, all := toolsearch.NewCorpus(toolsearch.ReadTools), &memory{limit: 64 << 10}, []toolsearch.Document{server("a", tools...), server("b", "drill: Digs")}
	if s := c.Select(all, m); names(s.Search("dig", 5)) != "drill" || s.Unknown != 1 || m.charged > 4<<10 {
		t.Errorf("%q found and %d unknown in %d bytes", names(s.Search("dig", 5)), s.Unknown, m.charged)
	}
	m.limit = 1 << 20
	if s := c.Select(all, m); s.Unknown != 0 {
		t.Errorf("%d unknown in more memory", s.Unknown)
	}
}

func TestTheChargeIsAboutTheMemory(t *testing.T) {
	testkit.WithoutRace(t)
	heap := func() int {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int(stats.HeapAlloc)
	}
	all := make([]toolsearch.Document, 3000)
	for i := range all {
		all[i] = server(fmt.Sprint("s", i), fmt.Sprintf("get_%d: Tells the weather of place %d in year %d", i, i%70, i%9), "dig: Digs a deep hole")
	}
	c, m, before := toolsearch.NewCorpus(toolsearch.ReadTools), &memory{limit: 1 << 30}, heap()
	c.Select(all, m)
	if used := heap() - before; m.charged < used*3/4 || m.charged > used*3/2 {
		t.Errorf("%d bytes are charged, and %d used", m.charged, used)
	}
	runtime.KeepAlive([]any{c, all})
}

func TestSearchesGoOnWhileDocumentsChange(t *testing.T) {
	c := toolsearch.NewCorpus(toolsearch.ReadTools)
	var callers sync.WaitGroup
	for caller := range 4 {
		callers.Go(func() {
			for i := range 20 {
				name := fmt.Sprintf("t%d_%d", caller, i)
				s := c.Select([]toolsearch.Document{server("a", name+": Digs"), server("b", "drill: Digs and then drills a deep hole")}, plenty())
				if got := names(s.Search("dig", 5)); got != name+" drill" {
					t.Errorf("%q, want %s and drill", got, name)
				}
			}
		})
	}
	callers.Wait()
}
