package cache

import (
	"fmt"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/registry"
)

// registriesName is the key under which the store keeps the names of all
// registries of which the disk may have entries. No registry can have this
// name, because it has a slash.
const registriesName = "/registries"

// compareIdentities finds out which registries are no longer those that the
// entries on disk came from. Revisions of different registries cannot be
// compared, so it gives each of these a new identitySince.
//
// That includes all registries after an upgrade from 08b8249 and on the way
// back, because that release does not note the whole shape. Their entries stay,
// and each is fetched in full once.
func (d *disk) compareIdentities() {
	directory := d.store.Directory()
	same := directory != 0
	var known []string
	if names, err := d.store.Identity(registriesName); err == nil && names != "" {
		known = strings.Split(names, ",")
	}
	for _, u := range d.ups.Load().all {
		if u.merges() {
			continue
		}
		was, err := d.store.Identity(u.Name)
		shape, since := "", registry.Position(0)
		if err == nil {
			fmt.Sscanf(was, "%s %d", &shape, &since)
		}
		d.order.Lock()
		// The store notes a position only with an entry or an invalidation. If none has followed the
		// shape, that lies ahead, and all further answers would count as those of an earlier one.
		if u.hasStoredShape(shape) && since <= d.gens.Position() {
			u.identitySince = since
		} else {
			u.identitySince = d.gens.Next()
		}
		d.order.Unlock()
		same = same && shape == u.storedShape() && since == u.identitySince && slices.Contains(known, u.Name)
	}
	d.order.Lock()
	defer d.order.Unlock()
	d.known = known
	if same {
		d.identified = directory
	}
}

// storedShape returns the shape as the disk has it. A mirror's has a suffix that releases before 0.9 do not write. So their
// responses, which have no audience, count as those of another shape, and are revalidated before their next hit.
func (u *upstream) storedShape() string {
	if u.can.Exact {
		return u.shape + "+audience"
	}
	return u.shape
}

func (u *upstream) hasStoredShape(stored string) bool {
	return stored == u.storedShape() || !u.can.Exact && u.hasShape(stored)
}

// writeIdentities writes the shape of each registry to a directory,
// unless it has them. That is done before any entry is written there, and again
// after a reload. Each shape is followed by identitySince.
func (d *disk) writeIdentities(directory uint32) error {
	type identity struct{ name, text string }
	d.order.Lock()
	if d.identified == directory {
		d.order.Unlock()
		return nil
	}
	d.identified = directory
	list := []identity{{}}
	for _, u := range d.ups.Load().all {
		if u.merges() {
			continue
		}
		list = append(list, identity{u.Name, fmt.Sprintf("%s %d", u.storedShape(), u.identitySince)})
		if !slices.Contains(d.known, u.Name) {
			d.known = append(d.known, u.Name)
		}
	}
	list[0] = identity{registriesName, strings.Join(d.known, ",")}
	d.order.Unlock()
	for _, i := range list {
		if err := d.store.SetIdentity(i.name, i.text); err != nil {
			d.writeIdentitiesAgain()
			return err
		}
	}
	return nil
}

// writeIdentitiesAgain makes the writer write the identities again.
func (d *disk) writeIdentitiesAgain() {
	d.order.Lock()
	d.identified = 0
	d.order.Unlock()
	d.wakeWriter()
}

// registriesChanged is called after a reload. It deletes the entries of
// registries that are gone, both those that wait to be written and those on
// disk, and has the identities written again.
func (d *disk) registriesChanged() {
	us := d.ups.Load()
	d.order.Lock()
	for k, w := range d.pending {
		if us.byName[k.Registry] == nil {
			d.bytes -= w.bytes
			w.entry, w.bytes = nil, 0
		}
	}
	if d.open {
		d.spawnLocked(d.deleteGoneRegistries)
	}
	d.order.Unlock()
	d.writeIdentitiesAgain()
}

// deleteGoneRegistries deletes the entries on disk of registries that are gone.
// Invalidations of single names no longer mark these entries, so they must not
// be there if the registry comes back after a restart.
func (d *disk) deleteGoneRegistries() {
	d.awaitBatch(d.ctx)
	d.order.Lock()
	known := slices.Clone(d.known)
	d.order.Unlock()
	deleted := false
	for _, name := range known {
		if u := d.ups.Load().byName[name]; u != nil {
			if u.Kind == registry.KindKeys || u.heir != nil && len(u.heir.Within) > 0 {
				some, err := d.deleteUncovered(u)
				if deleted = deleted || some; err != nil {
					d.warn("entries that the node may no longer hold not deleted from disk", err)
				}
			}
			continue
		}
		deleted = true
		if err := d.deleteRegistry(name); err != nil {
			d.warn("entries of a removed registry not deleted from disk", err)
			continue
		}
		d.order.Lock()
		if d.ups.Load().byName[name] == nil {
			d.known = slices.DeleteFunc(d.known, func(n string) bool { return n == name })
		}
		d.order.Unlock()
		d.writeIdentitiesAgain()
	}
	if deleted {
		d.erase()
	}
}

func (d *disk) deleteRegistry(name string) error {
	return d.scanPages(name, nil, func(page []*registry.Stored) error {
		if d.ups.Load().byName[name] != nil {
			return fmt.Errorf("registry %s is configured again", name)
		}
		directory := d.store.Directory()
		var keys []registry.Key
		for _, s := range page {
			keys = append(keys, registry.Key{Registry: name, Name: s.Name})
		}
		if len(keys) == 0 || directory == 0 {
			return nil
		}
		d.stats.deleted.Add(uint64(len(keys)))
		return d.store.Write(directory, nil, nil, keys)
	})
}
