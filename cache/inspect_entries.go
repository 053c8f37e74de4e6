package cache

import (
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/base/lowprio"
	"github.com/edgecache/edgecache/registry"
)

// walks serve lists of all entries page by page. Sorting the keys for each page
// would take time that grows with the square of their number. So they are
// sorted for the first page of a walk, and kept for the next pages.
type walks struct {
	looked atomic.Uint64 // how many keys were looked at for all pages together
	loops  lowprio.Loops // searches

	mu     sync.Mutex // protects the fields below
	keys   []registry.Key
	forget *time.Timer // drops keys, once nobody has asked for a page in a while
}

// walkKept is how long the sorted keys are kept after the last page.
const walkKept = time.Minute

// Entries returns a page of the cached entries, sorted by name and then
// registry. An entry that exists during a whole walk is on one of its pages.
// One that appears meanwhile may be missing. If the disk is slow, a page leaves
// out the entries that are only there.
func (c *Cache) Entries(q registry.EntriesQuery) (rows []registry.EntryRow, more bool) {
	now := c.now()
	us := c.ups.Load()
	rows = []registry.EntryRow{}
	keys := c.walks.order(c.mem, q.After == registry.Key{})
	begin := q.After
	if q.Prefix > begin.Name {
		begin = registry.Key{Name: q.Prefix}
	}
	from, _ := slices.BinarySearchFunc(keys, begin, compareKeys)
	for _, key := range keys[from:] {
		c.walks.looked.Add(1)
		if !strings.HasPrefix(key.Name, q.Prefix) || q.Limit > 0 && len(rows) > q.Limit {
			break
		}
		u, e := us.byName[key.Registry], c.mem.peek(key)
		if u == nil || e == nil || q.Registry != "" && q.Registry != u.Name || !after(key, q.After) {
			continue
		}
		if row, ok := c.row(u, e, now); ok && (q.State == "" || q.State == row.State) {
			rows = append(rows, row)
		}
	}
	if c.disk != nil {
		var end string
		if rows, end = c.disk.rows(q, rows, keys); end != "" {
			return rows, true
		}
	}
	if q.Limit > 0 && len(rows) > q.Limit {
		return rows[:q.Limit], true
	}
	return rows, false
}

// order returns the sorted keys of memory. If begins is set, it sorts them
// anew, and otherwise it returns those from the beginning of the last walk.
func (w *walks) order(m *memory, begins bool) []registry.Key {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.forget != nil {
		w.forget.Stop()
	}
	if begins || w.keys == nil {
		w.keys = make([]registry.Key, 0, m.entries())
		for e := range m.all() {
			w.keys = append(w.keys, e.key)
		}
		w.looked.Add(uint64(len(w.keys)))
		slices.SortFunc(w.keys, compareKeys)
		w.keys = slices.Compact(w.keys) // a key is there twice if its record turned into an absence meanwhile
	}
	w.forget = time.AfterFunc(walkKept, func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.keys = nil
	})
	return w.keys
}

func compareKeys(a, b registry.Key) int {
	if order := strings.Compare(a.Name, b.Name); order != 0 {
		return order
	}
	return strings.Compare(a.Registry, b.Registry)
}

func sortRows(rows []registry.EntryRow) {
	slices.SortFunc(rows, func(a, b registry.EntryRow) int {
		return compareKeys(registry.Key{Registry: a.Registry, Name: a.Name}, registry.Key{Registry: b.Registry, Name: b.Name})
	})
}

func after(k, than registry.Key) bool { return compareKeys(k, than) > 0 }
