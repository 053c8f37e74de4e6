package etcd

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/registry"
)

// maxDocument bounds the values of one service. Other types of registries have
// the same limit for one answer.
const maxDocument = 32 << 20

// records returns the records of all services that a directory has. That is one,
// unless several names share the directory. d may be nil.
func (s *Source) records(d *directory) []*registry.Record {
	names := s.namesIn(d)
	if len(names) > 0 && len(d.slots) > 1 && d.slots[0].id == 0 { // the keys below a key hide it
		d = newDirectory(d.path, d.pairs()[1:], d.revision.Epoch, int64(d.revision.Order))
	}
	if len(names) == 1 {
		return []*registry.Record{s.record(names[0], d)}
	}
	var records []*registry.Record
	for _, name := range names {
		pairs := slices.DeleteFunc(d.pairs(), func(p pair) bool {
			in := s.layout.nameIn(d.path, p.value)
			return in != name && (name != names[0] || slices.Contains(names, in)) // the first gets what belongs to none
		})
		records = append(records, s.record(name, newDirectory(d.path, pairs, d.revision.Epoch, int64(d.revision.Order))))
	}
	return records
}

// namesIn returns the names of the services that a directory has. It has none if
// it is nil, or a whole zone of DNS that is too large for a service.
func (s *Source) namesIn(d *directory) (names []string) {
	if d == nil || len(d.slots) > registry.MaxInstances && !d.isListed() {
		return nil
	}
	for i := 0; i < len(d.slots) && s.layout.nameIn != nil; i++ {
		p, _ := d.pair(i)
		if name := s.layout.nameIn(d.path, p.value); name != "" && s.layout.directory(name) == d.path && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	if names == nil {
		names = []string{s.layout.service(d.path)}
	}
	return names
}

// record returns the record of a service that has the directory for itself.
func (s *Source) record(name string, d *directory) *registry.Record {
	rec := &registry.Record{Key: registry.Key{Name: name}, Revision: d.revision, Wishes: registry.NoWishes}
	rec.Revision.Token += s.layout.edition
	if len(d.document) > maxDocument {
		rec.DataErrors = []registry.DataError{{Err: fmt.Errorf("its values have %d bytes; at most %d expected", len(d.document), maxDocument)}}
		return rec
	}
	if s.options.Documents {
		rec.Document, rec.MediaType = d.document, "application/json"
	}
	rec.Instances = make([]registry.Instance, 0, len(d.slots))
	for i := range d.slots {
		p, at := d.pair(i)
		said, err := s.layout.read(cmp.Or(p.id, path.Base(d.path)), p.value)
		if err == nil && said.service != "" && said.service != name {
			err = fmt.Errorf("it is about the service %q, whose keys are elsewhere", short(said.service))
		}
		if err != nil {
			rec.DataErrors = append(rec.DataErrors, registry.DataError{Where: "key " + short(strings.TrimSuffix(s.layout.prefix+d.path+"/"+p.id, "/")), Err: err})
			continue
		}
		rec.DataErrors = append(rec.DataErrors, said.dataErrors...)
		for _, in := range said.instances {
			if s.options.Documents {
				in.Raw = at
			}
			rec.Instances = append(rec.Instances, in)
		}
	}
	// Until its old lease ends, an instance that has registered anew has two keys.
	rec.DropRepeats()
	if found := len(rec.Instances); found > registry.MaxInstances {
		rec.Instances, rec.DataErrors = nil, []registry.DataError{{Err: fmt.Errorf("it has %d instances; at most %d expected", found, registry.MaxInstances)}}
	}
	return rec
}
