package cache

import (
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/registry"
)

const (
	// maxScanned bounds how many entries of one registry are read for a page.
	maxScanned = 20_000
	// inspectPatience bounds how long a page waits for the disk.
	inspectPatience = 2 * time.Second
)

// A diskPage gathers the rows of a page whose entries are only on disk.
type diskPage struct {
	d    *disk
	q    registry.EntriesQuery
	held []registry.Key // the keys in memory when the walk began, in order
	last string         // the last name that can be on the page; "": no bound
	rows []registry.EntryRow
	upTo string // the last name that was looked at in every registry; "": all were
}

// rows adds the entries that are only on disk to held, the sorted rows of the
// entries in memory. If the disk has too many entries to look at for one page,
// rows ends the page early and returns its last name in more.
func (d *disk) rows(q registry.EntriesQuery, held []registry.EntryRow, keys []registry.Key) (rows []registry.EntryRow, more string) {
	p := &diskPage{d: d, q: q, held: keys}
	if q.Limit > 0 && len(held) > q.Limit {
		p.last = held[q.Limit].Name
	}
	read := make(chan struct{})
	d.order.Lock()
	started := d.open && d.store.Directory() != 0 && d.spawnLocked(func() {
		defer close(read)
		p.read()
	})
	d.order.Unlock()
	if !started {
		return held, ""
	}
	timer := time.NewTimer(inspectPatience)
	defer timer.Stop()
	select {
	case <-read:
	case <-timer.C:
		return held, ""
	}
	rows = append(held, p.rows...)
	sortRows(rows)
	if p.upTo == "" || q.Limit > 0 && len(rows) > q.Limit && rows[q.Limit].Name <= p.upTo {
		return rows, ""
	}
	n := 0
	for n < len(rows) && rows[n].Name <= p.upTo {
		n++
	}
	if n == 0 {
		return rows, ""
	}
	return rows[:n], p.upTo
}

func (p *diskPage) read() {
	for _, u := range p.d.ups.Load().all {
		if u.merges() || p.q.Registry != "" && p.q.Registry != u.Name {
			continue
		}
		if err := p.readRegistry(u); err != nil {
			p.d.warn("entries not read from disk", err)
		}
		p.narrow()
	}
}

// narrow drops the rows that can no longer be on the page, and lowers last
// accordingly. So less is read of the next registries.
func (p *diskPage) narrow() {
	if p.q.Limit <= 0 || len(p.rows) <= 2*p.q.Limit {
		return
	}
	sortRows(p.rows)
	p.rows = p.rows[:p.q.Limit+1]
	if end := p.rows[p.q.Limit].Name; p.last == "" || end < p.last {
		p.last = end
	}
}

// readRegistry reads the entries of one registry, from the first name that can
// be on the page.
func (p *diskPage) readRegistry(u *upstream) error {
	from := max(p.q.Prefix, p.q.After.Name)
	if from != "" {
		s, err := p.d.store.Get(registry.Key{Registry: u.Name, Name: from})
		if err != nil {
			return err
		}
		if s != nil {
			p.add(u, s)
		}
	}
	scanned, found := 0, 0
	return p.d.store.Scan(u.Name, from, func(s *registry.Stored) bool {
		if !strings.HasPrefix(s.Name, p.q.Prefix) || p.last != "" && s.Name > p.last {
			return false
		}
		if p.add(u, s) {
			found++
		}
		scanned++
		if p.q.Limit > 0 && found > p.q.Limit {
			return false
		}
		if scanned == maxScanned && (p.upTo == "" || s.Name < p.upTo) {
			p.upTo = s.Name
		}
		return scanned < maxScanned && p.d.ctx.Err() == nil
	})
}

// add adds the row of an entry if it may be served, and reports whether it did.
// It leaves out the keys that memory held when the walk began, since the caller
// has their rows. If the entry has come into memory since then, the row
// describes the one in memory.
func (p *diskPage) add(u *upstream, s *registry.Stored) bool {
	d := p.d
	key := registry.Key{Registry: u.Name, Name: s.Name}
	if !after(key, p.q.After) || d.ups.Load().outOfRules(key) {
		return false
	}
	e, inMemory := d.wouldFind(u, key, s)
	if _, listed := slices.BinarySearchFunc(p.held, key, compareKeys); e == nil || inMemory && listed {
		return false
	}
	row, ok := d.row(u, e, d.now())
	if !ok || p.q.State != "" && p.q.State != row.State {
		return false
	}
	if !inMemory {
		row.Tier = "disk"
	}
	p.rows = append(p.rows, row)
	return true
}

// wouldFind returns the entry that a lookup would get of a stored key, or nil. It puts
// nothing into memory.
func (d *disk) wouldFind(u *upstream, key registry.Key, s *registry.Stored) (e *entry, inMemory bool) {
	d.order.Lock()
	defer d.order.Unlock()
	if held := d.mem.peek(key); held.known() {
		return held, true
	}
	mode, _ := d.judgeStoredLocked(u, s, d.gens.Position())
	if mode == registry.ModeHard {
		return nil, false
	}
	e = d.entryOfStored(u, s, mode)
	receipt, _ := d.receipts.ofCopyLocked(u, e, s)
	d.redeemLocked(u, e, receipt)
	return e, false
}
