package store

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/edgecache/edgecache/registry"
)

const scanPage = 256 // entries read at once; no iterator is open while yield runs

// Scan implements cache.Store. Entries that cannot be read are left out.
func (s *Store) Scan(registryName, after string, yield func(*registry.Stored) bool) error {
	if err := checkKey(registry.Key{Registry: registryName, Name: "x"}); err != nil {
		return err
	}
	page := make([]*registry.Stored, 0, scanPage)
	for more := true; more; {
		var err error
		if page, after, more, err = s.scanPage(registry.Key{Registry: registryName, Name: after}, page[:0]); err != nil {
			return err
		}
		for _, e := range page {
			if !yield(e) {
				return nil
			}
		}
	}
	return nil
}

// GetAll implements cache.Store. It seeks the keys in their order, so each iterator keeps the tables and
// blocks that it has opened. A cursor would have to step over all that lies between two distant keys.
func (s *Store) GetAll(keys []registry.Key) (list []*registry.Stored, err error) {
	defer s.reads.end(s.reads.begin(s.elapsed()))
	d, err := s.directoryInUse()
	if err != nil {
		return nil, err
	}
	defer s.endRead(d, &err)
	find, err := newFinders(d.db)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, find.close()) }()
	order := make([]int, len(keys))
	for i := range order {
		order[i] = i
	}
	slices.SortFunc(order, func(a, b int) int {
		return cmp.Or(cmp.Compare(keys[a].Registry, keys[b].Registry), cmp.Compare(keys[a].Name, keys[b].Name))
	})
	list = make([]*registry.Stored, len(keys))
	for _, i := range order {
		switch list[i], err = getMarked(find, keys[i]); {
		case errors.Is(err, errUnreadable):
			s.skipUnreadable(keys[i], err)
		case err != nil:
			return nil, err
		case list[i] == nil:
			d.keys.inVain.Add(1)
		}
	}
	return list, nil
}

func (s *Store) skipUnreadable(k registry.Key, err error) {
	s.stats.unreadable.Add(1)
	s.log.Warn("store: an entry cannot be read", "key", k.String(), "err", err)
}

// finders have a finder for each family that an entry has keys in. All see the same moment.
type finders map[byte]finder

func newFinders(db *pebble.DB) (finders, error) {
	entries, err := newFinder(db)
	if err != nil {
		return nil, err
	}
	all := finders{familyEntry: entries}
	for _, family := range [...]byte{familyConfirmed, familyMark} {
		it, err := entries.it.Clone(pebble.CloneOptions{})
		if err != nil {
			return nil, errors.Join(err, all.close())
		}
		all[family] = finder{it}
	}
	return all, nil
}

func (all finders) Get(key []byte) ([]byte, io.Closer, error) { return all[key[0]].Get(key) }

func (all finders) close() (err error) {
	for _, f := range all {
		err = errors.Join(err, f.close())
	}
	return err
}

// FirstName returns the least name of an entry in a registry that is not below from.Name, or "".
func (s *Store) FirstName(from registry.Key) (name string, err error) {
	defer s.reads.end(s.reads.begin(s.elapsed()))
	d, err := s.directoryInUse()
	if err != nil {
		return "", err
	}
	defer s.endRead(d, &err)
	end := append(append([]byte{familyEntry}, from.Registry...), 1)
	it, err := d.db.NewIter(&pebble.IterOptions{LowerBound: appendKey(nil, familyEntry, from), UpperBound: end})
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, it.Close()) }()
	if !it.First() {
		return "", it.Error()
	}
	return string(it.Key()[len(end):]), nil
}

// scanPage reads the next entries after a key. It returns the last name that it
// has seen, and whether there may be more.
func (s *Store) scanPage(after registry.Key, page []*registry.Stored) (_ []*registry.Stored, last string, more bool, err error) {
	defer s.reads.end(s.reads.begin(s.elapsed()))
	d, err := s.directoryInUse()
	if err != nil {
		return nil, "", false, err
	}
	defer s.endRead(d, &err)
	c, err := newCursor(d.db, after)
	if err != nil {
		return nil, "", false, err
	}
	defer func() { err = errors.Join(err, c.close()) }()
	last = after.Name
	for ok := c.entries.First(); ok; ok = c.entries.Next() {
		if len(page) == scanPage {
			return page, last, true, nil
		}
		k, err := parseKey(c.entries.Key()[1:])
		if err != nil {
			return nil, "", false, err
		}
		last = k.Name
		e, err := c.entry()
		switch {
		case errors.Is(err, errUnreadable):
			s.skipUnreadable(k, err)
		case err != nil:
			return nil, "", false, err
		default:
			page = append(page, e)
		}
	}
	return page, last, false, c.entries.Error()
}

// A cursor goes through entries, with their confirmations and marks, as they
// were at one moment.
type cursor struct{ entries, confirmed, marks *pebble.Iterator }

// newCursor returns a cursor for the names that follow the given key in its
// registry.
func newCursor(db *pebble.DB, after registry.Key) (c *cursor, err error) {
	bounds := func(family byte) *pebble.IterOptions {
		o := &pebble.IterOptions{UpperBound: append(append([]byte{family}, after.Registry...), 1)}
		if o.LowerBound = appendKey(nil, family, after); after.Name != "" {
			o.LowerBound = append(o.LowerBound, 0)
		}
		return o
	}
	c = new(cursor)
	if c.entries, err = db.NewIter(bounds(familyEntry)); err != nil {
		return nil, err
	}
	if c.confirmed, err = c.entries.Clone(pebble.CloneOptions{IterOptions: bounds(familyConfirmed)}); err == nil {
		c.marks, err = c.entries.Clone(pebble.CloneOptions{IterOptions: bounds(familyMark)})
	}
	if err != nil {
		return nil, errors.Join(err, c.close())
	}
	c.confirmed.First()
	c.marks.First()
	return c, nil
}

func (c *cursor) close() error {
	var errs []error
	for _, it := range []*pebble.Iterator{c.entries, c.confirmed, c.marks} {
		if it != nil {
			errs = append(errs, it.Close())
		}
	}
	return errors.Join(errs...)
}

// entry returns the entry at the cursor, with its confirmation and its mark
// applied.
func (c *cursor) entry() (*registry.Stored, error) {
	key := c.entries.Key()[1:]
	e, err := parseStored(c.entries.Value())
	if err != nil {
		return nil, err
	}
	if value, ok, err := seekTo(c.confirmed, key); err != nil {
		return nil, err
	} else if ok {
		said, err := parseConfirmed(value)
		if err != nil {
			return nil, err
		}
		confirm(e, &said)
	}
	if value, ok, err := seekTo(c.marks, key); err != nil {
		return nil, err
	} else if ok {
		mark, err := parseGeneration(value)
		if err != nil {
			return nil, err
		}
		e.Mode = max(e.Mode, mark.ModeSince(e.AsOf()))
	}
	return e, nil
}

// seekTo moves an iterator forward to a key, and returns the value there, if
// the key has one. key is given without its family.
func seekTo(it *pebble.Iterator, key []byte) (value []byte, ok bool, err error) {
	for steps := 0; it.Valid(); steps++ {
		switch bytes.Compare(it.Key()[1:], key) {
		case 0:
			return it.Value(), true, nil
		case 1:
			return nil, false, nil
		}
		if steps < 8 {
			it.Next()
		} else {
			it.SeekGE(append([]byte{it.Key()[0]}, key...))
		}
	}
	return nil, false, it.Error()
}
