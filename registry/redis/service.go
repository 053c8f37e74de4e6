package redis

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/targets"
)

// service makes a record of a value that has the instances of a service:
//
//   - a string with a record in edgecache's own form, with a JSON list of
//     instances, or with a single one
//   - a hash, whose fields are the ids of the instances
//   - a set or a list
//
// An instance is an address such as 10.0.0.1:8080, a URL, or a JSON object.
func (v *value) service(name string) (*registry.Record, error) {
	if v.kind != kindString {
		return gather(name, v.elements())
	}
	switch text := bytes.TrimSpace(v.text); {
	case bytes.HasPrefix(text, []byte("{")):
		rec, err := registry.ReadRecord(name, text)
		if err == nil {
			rec.Key.Name = name // the text may say another one
		}
		return rec, err
	case bytes.HasPrefix(text, []byte("[")):
		var raws []json.RawMessage
		if err := json.Unmarshal(text, &raws); err != nil {
			return nil, fmt.Errorf("a JSON list of instances expected: %w", err)
		}
		list := make([]element, len(raws))
		for i, raw := range raws {
			list[i] = element{where: fmt.Sprintf("[%d]", i), text: string(raw)}
			_ = json.Unmarshal(raw, &list[i].text) // only a string is taken out of its quotes
		}
		return gather(name, list)
	default:
		return gather(name, []element{{text: string(text)}})
	}
}

// An element is what stands for one instance.
type element struct{ where, id, text string }

func (v *value) elements() []element {
	list := make([]element, 0, len(v.fields)+len(v.members))
	for _, id := range slices.Sorted(maps.Keys(v.fields)) {
		list = append(list, element{fmt.Sprintf("field %.80q", id), id, v.fields[id]})
	}
	for i, text := range v.sorted() {
		list = append(list, element{where: fmt.Sprintf("[%d]", i), text: text})
	}
	return list
}

// gather makes a record of elements. It leaves out those that cannot be read.
func gather(name string, list []element) (*registry.Record, error) {
	rec := &registry.Record{Key: registry.Key{Name: name}, Wishes: registry.NoWishes}
	for i, e := range list {
		if len(rec.Instances) == registry.MaxInstances {
			err := fmt.Errorf("a service has at most %d instances, so the last %d are left out", registry.MaxInstances, len(list)-i)
			rec.DataErrors = append(rec.DataErrors, registry.DataError{Where: e.where, Err: err})
			break
		}
		in, err := e.instance()
		if err != nil {
			rec.DataErrors = append(rec.DataErrors, registry.DataError{Where: e.where, Err: err})
		}
		if in != nil {
			rec.Instances = append(rec.Instances, *in)
		}
	}
	if len(rec.Instances) == 0 && len(rec.DataErrors) > 0 {
		return nil, fmt.Errorf("%s; no instance can be read", rec.DataErrors[0])
	}
	return rec, nil
}

// instance reads an element. Without an id of its own, an address is its id. It
// returns both an instance and an error if only a field that informs is wrong.
func (e element) instance() (*registry.Instance, error) {
	text := strings.TrimSpace(e.text)
	if !utf8.ValidString(e.id) || !utf8.ValidString(text) {
		return nil, errors.New("it is not UTF-8")
	}
	if !strings.HasPrefix(text, "{") {
		to, err := targets.Endpoint(text)
		if err != nil {
			return nil, err
		}
		return &registry.Instance{ID: cmp.Or(e.id, text), Endpoints: []registry.Endpoint{to}, Weight: registry.DefaultWeight}, nil
	}
	if !json.Valid([]byte(text)) {
		return nil, errors.New("it begins like JSON, and is none")
	}
	data := []byte(`{"instances":[` + text + `]}`)
	rec, dataError := registry.ParseRecordOf("x", data)
	if dataError != nil {
		_, reason, _ := strings.Cut(dataError.Error(), "instances[0]")
		dataError = errors.New(strings.TrimLeft(reason, ".: "))
		var err error
		if rec, err = registry.ReadRecord("x", data); err != nil {
			return nil, dataError
		}
	}
	in := &rec.Instances[0]
	in.ID = cmp.Or(e.id, in.ID)
	return in, dataError
}
