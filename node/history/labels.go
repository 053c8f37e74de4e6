package history

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/model/selection"
	"github.com/edgecache/edgecache/registry"
)

// A label is what a purge can select former records by. The records of a name share one while their tags stay the same.
type label struct {
	key  registry.Key
	tags []string
	last minute // in which such a record has ended
}

// labels tell whether a purge covers any record in the history, without a look at the files.
type labels struct {
	set     selection.Records[label]
	isWhole bool   // the set also has the labels of earlier runs
	since   minute // the labels of earlier minutes are gone
}

func newLabels() labels {
	return labels{set: selection.NewRecords(func(a, b *label) int {
		return cmp.Or(strings.Compare(a.key.Name, b.key.Name), strings.Compare(a.key.Registry, b.key.Registry), slices.Compare(a.tags, b.tags))
	})}
}

// add notes a record that has ended in a minute. rec may be nil.
func (ls *labels) add(rec *registry.Record, m minute) {
	if rec == nil {
		return
	}
	for _, l := range ls.set.Candidates(registry.Selector{Key: rec.Key}) {
		if l.key == rec.Key && slices.Equal(l.tags, rec.Tags) {
			l.last = max(l.last, m)
			return
		}
	}
	// The strings are copied, because they may share the memory of the whole record.
	l := &label{key: registry.Key{Registry: strings.Clone(rec.Key.Registry), Name: strings.Clone(rec.Key.Name)}, last: m}
	for _, tag := range rec.Tags {
		l.tags = append(l.tags, strings.Clone(tag))
	}
	ls.set.Add(l, l.key.Name, l.tags)
}

// void removes the labels that a purge covers, and reports whether the history may have records with them.
func (ls *labels) void(c Cache, s registry.Selector) (mayHave bool) {
	for _, l := range ls.set.Candidates(s) {
		if c.Covers(s, &registry.Record{Key: l.key, Tags: l.tags}) {
			ls.set.Delete(l, l.key.Name, l.tags)
			mayHave = true
		}
	}
	return mayHave || !ls.isWhole
}

// dropBefore removes the labels whose records have left the history.
func (ls *labels) dropBefore(since minute) {
	if since <= ls.since {
		return
	}
	ls.since = since
	for _, l := range ls.set.Candidates(registry.Selector{All: true}) {
		if l.last < since {
			ls.set.Delete(l, l.key.Name, l.tags)
		}
	}
}

// restoreLabels reads the labels of earlier runs. Until it has succeeded, each purge is kept, so a start need not wait for it.
func (h *History) restoreLabels(ctx context.Context) {
	h.writing.Lock()
	defer h.writing.Unlock()
	err := h.files.read(func(m minute, _ int, kind byte, content []byte) error {
		if kind != frameChange {
			return ctx.Err()
		}
		e, err := registry.ParseEntry(content)
		if err != nil {
			return err
		}
		h.mu.Lock()
		defer h.mu.Unlock()
		h.labels.add(e.Record, m)
		return ctx.Err()
	})
	h.mu.Lock()
	defer h.mu.Unlock()
	h.labels.isWhole = err == nil
}
