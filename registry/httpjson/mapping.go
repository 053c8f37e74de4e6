package httpjson

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/jsonfields"
)

// A mapping converts a registry's JSON into records.
type mapping struct {
	native     bool
	prometheus bool
	nameSaid   bool // whether documents have their name, at itemName
	itemName   jsonfields.Pointer
	instances  jsonfields.Pointer
	fields     *jsonfields.Mapping
}

func newMapping(o *Options) *mapping {
	return &mapping{
		native: o.native(), prometheus: o.Format == formatPrometheus,
		nameSaid: o.ItemName != "" && o.List == "", itemName: jsonfields.MustPointer(o.ItemName),
		instances: jsonfields.MustPointer(o.Instances), fields: jsonfields.New(o.Fields, o.HealthValues),
	}
}

// record returns the record of a name. The parts are everything that the
// registry has for that name. The record does not alias them.
func (m *mapping) record(name string, parts []json.RawMessage) (*registry.Record, error) {
	if m.native {
		return nativeRecord(name, parts)
	}
	rec := &registry.Record{Key: registry.Key{Name: name}, Wishes: registry.NoWishes}
	for _, part := range parts {
		var err error
		if m.prometheus {
			err = targetGroups(part, rec)
		} else {
			err = m.part(name, part, rec)
		}
		if err != nil {
			return nil, err
		}
		if len(rec.Instances) > registry.MaxInstances {
			return nil, fmt.Errorf("more than %d instances", registry.MaxInstances)
		}
	}
	rec.DropRepeats()
	return rec, nil
}

func nativeRecord(name string, parts []json.RawMessage) (*registry.Record, error) {
	rows := make([]*registry.Record, len(parts))
	for i, part := range parts {
		rec, err := registry.ReadRecord("", part)
		if err != nil {
			return nil, err
		}
		if rec.Key.Name != name {
			return nil, fmt.Errorf("name: %q, which was not asked for", rec.Key.Name)
		}
		rows[i] = rec
	}
	return registry.Unite(rows)
}

func allEqual(parts []json.RawMessage) bool {
	return !slices.ContainsFunc(parts[1:], func(part json.RawMessage) bool { return !bytes.Equal(part, parts[0]) })
}

// part adds the instances of one part to the record. An instance that cannot be
// read becomes a data error.
func (m *mapping) part(name string, part json.RawMessage, rec *registry.Record) error {
	if m.nameSaid && jsonfields.KindOf(part) == '{' {
		raw, err := m.itemName.Raw(part)
		if err != nil {
			return fmt.Errorf("item_name: %w", err)
		}
		if said, err := nameOf(raw); err != nil || said != name {
			return fmt.Errorf("item_name: %s: %s, which was not asked for", m.itemName, jsonfields.Short(string(raw)))
		}
	}
	list, err := m.instances.Raw(part)
	if err != nil {
		return fmt.Errorf("instances: %w", err)
	}
	i := 0
	one := func(raw json.RawMessage) error {
		if in, err := m.fields.Instance(raw); err == nil {
			rec.Instances = append(rec.Instances, in)
		} else {
			rec.DataErrors = append(rec.DataErrors, jsonfields.DataError(fmt.Sprintf("instances[%d]", i), err))
		}
		i++
		return nil
	}
	switch jsonfields.KindOf(list) {
	case '[':
		return jsonfields.Each(list, func(_ string, raw json.RawMessage) error { return one(raw) })
	case '{':
		return one(list)
	case 'n':
		return nil // some servers write an empty list as null
	}
	return fmt.Errorf("instances: %s: a list expected, found %s", m.instances, jsonfields.Short(string(list)))
}

// nameOf reads the name of a service.
func nameOf(raw json.RawMessage) (string, error) {
	var name string
	if jsonfields.KindOf(raw) != '"' || json.Unmarshal(raw, &name) != nil || name == "" {
		return "", errors.New("a name expected, found " + jsonfields.Short(string(raw)))
	}
	return name, nil
}
