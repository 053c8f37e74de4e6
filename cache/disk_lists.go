package cache

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
)

// The lists of names are on disk as well, so that a node can say which services
// there are although a registry has been down since the node started. A list is
// written soon after it changed, and now and then if it did not, because its age
// counts.
const (
	keepListsEvery    = time.Second
	confirmListsEvery = 10 * time.Minute
	mostListBytes     = 16 << 20 // of one registry; the store holds its identities in memory
)

// listKey is the key under which the store keeps the list of a registry, among
// the identities. No registry can have this name, because it has a slash.
func listKey(registryName string) string { return "/names/" + registryName }

// A keptList is a list as it was last written to disk.
type keptList struct {
	list      *nameList
	index     uint64
	confirmed time.Duration
}

// keepLists writes the lists and the timelines until the cache closes, and once more then.
func (d *disk) keepLists() {
	kept, timelines := map[string]keptList{}, map[string]keptTimeline{}
	for goesOn := true; goesOn; {
		goesOn = retry.Sleep(d.ctx, keepListsEvery) == nil
		for _, u := range d.ups.Load().all {
			if u.merges() {
				continue
			}
			if err := d.keepTimeline(u, timelines); err != nil {
				d.warn("times of invalidations not written to disk", err)
			}
			if err := d.keepList(u, kept, !goesOn); err != nil {
				d.warn("list of names not written to disk", err)
			}
		}
	}
}

func (d *disk) keepList(u *upstream, kept map[string]keptList, closing bool) error {
	s := u.list.newest.Load()
	if !u.can.List || s == nil || s.partial || s.restored {
		return nil
	}
	m := d.moment()
	age, _ := u.listAge(s, 0, m.cache)
	now, last := keptList{&u.list, s.index, m.cache - age}, kept[u.Name]
	lag := u.diskLag(confirmListsEvery)
	if closing {
		lag = keepListsEvery
	}
	if last.list == now.list && last.index == now.index && now.confirmed-last.confirmed < lag {
		return nil
	}
	text := fmt.Sprintf("%s %d %s\n%s", u.released, m.ms(now.confirmed), u.shape, strings.Join(s.names, "\n"))
	if len(text) > mostListBytes {
		text = ""
	}
	if err := d.store.SetIdentity(listKey(u.Name), text); err != nil {
		return err
	}
	kept[u.Name] = now
	return nil
}

// restoreLists gives the registries the lists that they had before the restart.
// These are never fresh, and prove nothing.
func (d *disk) restoreLists() {
	m := d.moment()
	for _, u := range d.ups.Load().all {
		text, err := d.store.Identity(listKey(u.Name))
		head, names, ok := strings.Cut(text, "\n")
		if err != nil || !ok || !u.can.List || u.merges() {
			continue
		}
		released, at, shape := "", int64(0), u.shape // 08b8249 neither writes nor reads the shape
		if n, _ := fmt.Sscanf(head, "%s %d %s", &released, &at, &shape); n < 2 || released != u.released || !u.hasShape(shape) {
			continue
		}
		s := &nameSnapshot{restored: true, foldCase: u.can.FoldCase, confirmed: m.at(at)}
		s.setNames(slices.DeleteFunc(strings.Split(names, "\n"), func(name string) bool { return name == "" }))
		s.index = d.clock.Next(uint64(len(s.names)))
		u.list.newest.Store(s)
	}
}
