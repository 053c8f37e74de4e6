package cache

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// A seekingStore is a [Store] that can tell the names of its entries without reading them.
type seekingStore interface {
	FirstName(from registry.Key) (string, error)
}

// spellingsOf returns each [mirror.Spelling] that the disk has of a URL, or nil if the disk has not
// answered by the given cache time. withSelections adds each [mirror.UpToSelection]. d may be nil.
func (d *disk) spellingsOf(ctx context.Context, u *upstream, url string, withSelections bool, until time.Duration) []string {
	if d == nil {
		return nil
	}
	store, seeks := d.store.(seekingStore)
	if !seeks || d.store.Directory() == 0 {
		return nil
	}
	if s, ok := store.(interface{ LacksPrefix(registry.Key) bool }); ok && s.LacksPrefix(registry.Key{Registry: u.Name, Name: url}) {
		return nil
	}
	var spellings []string
	done, url := make(chan struct{}), strings.Clone(url)
	d.order.Lock()
	begins := d.open && d.seeks.Load() < maxReads
	if begins {
		d.seeks.Add(1)
		d.readers.Go(func() {
			defer d.seeks.Add(-1)
			defer close(done)
			spellings = d.seekSpellings(store, registry.Key{Registry: u.Name, Name: url})
			if withSelections {
				spellings = append(spellings, d.seekSelections(store, u.Name, spellings)...)
			}
		})
	}
	d.order.Unlock()
	if !begins || !d.awaitDone(ctx, done, until) {
		return nil
	}
	return spellings
}

// seekSpellings jumps over the digests, of which a URL has one for each tenant.
func (d *disk) seekSpellings(store seekingStore, url registry.Key) (spellings []string) {
	for from := url; len(spellings) < maxShown; {
		name, err := store.FirstName(from)
		if err != nil {
			d.warn("entries not read from disk", err)
		}
		if !strings.HasPrefix(name, url.Name) {
			break
		}
		if spelling := mirror.Spelling(name); !slices.Contains(spellings, spelling) {
			spellings = append(spellings, spelling)
		}
		from.Name = mirror.AfterDigests(name)
	}
	return spellings
}

// maxSelections bounds the work for one withdrawal, because clients can invent languages.
const maxSelections = 256

func (d *disk) seekSelections(store seekingStore, registryName string, spellings []string) (list []string) {
	for _, spelling := range spellings {
		for from := string(mirror.AppendSelection([]byte(spelling), mirror.Selection{})); len(list) < maxSelections; {
			name, err := store.FirstName(registry.Key{Registry: registryName, Name: from})
			if err != nil {
				d.warn("entries not read from disk", err)
			}
			selected := mirror.UpToSelection(name)
			if mirror.Spelling(selected) != spelling {
				break
			}
			list, from = append(list, selected), selected+"~" // which sorts after its digests
		}
	}
	return list
}
