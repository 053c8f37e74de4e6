package registry

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
)

// Registries repeat themselves: a join in SQL gives a row for each instance, a job is spread over
// files, and an instance that registers anew has two keys for a while. This file has the rule for
// all of them. What is said twice counts once, and what differs is kept.

// A roster collects the instances of a record, and keeps their ids unique.
type roster struct {
	list []Instance
	at   map[string]int // positions by id, once the list is long

	// These are made when the first id repeats.
	contents map[string]bool // of the first instances of the list
	known    int             // how many that are
	numbers  map[string]int  // the last number that was added to each id
}

// add adds an instance, unless it only repeats an earlier one. If it has the id and the address of
// an earlier one but differs, as a target with other labels does, its id gets a number. If its id
// belongs to another address, it is left out, and add returns the position of the owner. Otherwise
// it returns -1.
func (r *roster) add(in *Instance) (owner int) {
	if first := r.find(in.ID); first >= 0 {
		if !sameAddress(r.list[first].Main(), in.Main()) {
			return first
		}
		if r.hasContentOf(in) {
			return -1
		}
		in.ID = r.numbered(in.ID)
	}
	if r.at != nil {
		r.at[in.ID] = len(r.list)
	}
	r.list = append(r.list, *in)
	return -1
}

// find returns the position of the instance with an id, or -1.
func (r *roster) find(id string) int {
	const few = 16 // up to this many, a search of the list is faster than a map
	if r.at == nil && len(r.list) >= few {
		r.at = make(map[string]int, cap(r.list))
		for i := range r.list {
			r.at[r.list[i].ID] = i
		}
	}
	if i, taken := r.at[id]; taken {
		return i
	}
	for i := 0; r.at == nil && i < len(r.list); i++ {
		if r.list[i].ID == id {
			return i
		}
	}
	return -1
}

// hasContentOf reports whether an instance of the list differs from this one at most by its id.
func (r *roster) hasContentOf(in *Instance) bool {
	content := func(in Instance) string {
		in.ID = ""
		return string(appendContentInstance(nil, &in))
	}
	if r.contents == nil {
		r.contents, r.numbers = map[string]bool{}, map[string]int{}
	}
	for ; r.known < len(r.list); r.known++ {
		r.contents[content(r.list[r.known])] = true
	}
	return r.contents[content(*in)]
}

// numbered returns the next free one of id#2, id#3 and so on.
func (r *roster) numbered(id string) string {
	for {
		r.numbers[id]++
		if next := id + "#" + strconv.Itoa(r.numbers[id]+1); r.find(next) < 0 {
			return next
		}
	}
}

func sameAddress(a, b Endpoint) bool {
	return a.Address == b.Address && a.Port == b.Port && (a.Address != "" || a.URL == b.URL)
}

// DropRepeats makes the ids of the instances unique. A repeated instance counts once, and one whose id
// belongs to another address becomes a data error.
func (r *Record) DropRepeats() {
	kept := roster{list: r.Instances[:0]}
	for _, in := range r.Instances {
		if kept.add(&in) >= 0 {
			r.DataErrors = append(r.DataErrors, DataError{Err: fmt.Errorf("instance %q: its id is taken by an earlier one", in.ID)})
		}
	}
	r.Instances = kept.list
}

// Unite makes one record of the rows that a registry has for one name, and leaves these as they are.
// It has the instances, tags and metadata of all. Where they disagree on a key of the metadata or
// on a wish, the earlier row wins. Different documents or versions are an error, because a
// part of either would be a wrong answer. The result is not sealed, and has no revision. A single
// row is returned as it is.
func Unite(rows []*Record) (*Record, error) {
	if len(rows) == 1 {
		return rows[0], nil
	}
	out := &Record{Key: rows[0].Key, Wishes: NoWishes}
	metadata := map[string]string{}
	for _, row := range slices.Backward(rows) {
		maps.Insert(metadata, row.Metadata.All())
		out.Wishes = out.Wishes.Renewed(row.Wishes)
		out.Wishes.NoStore = out.Wishes.NoStore || row.Wishes.NoStore
	}
	tagged := map[string]bool{}
	for _, row := range rows {
		if err := out.takeDocuments(row); err != nil {
			return nil, fmt.Errorf("name %q comes twice, %w", row.Key.Name, err)
		}
		out.DataErrors = append(out.DataErrors, row.DataErrors...)
		for _, tag := range row.Tags {
			if !tagged[tag] {
				tagged[tag], out.Tags = true, append(out.Tags, tag)
			}
		}
		out.Instances = append(out.Instances, row.Instances...)
	}
	out.Metadata = MetadataOf(metadata)
	if out.DropRepeats(); len(out.Instances) > MaxInstances {
		return nil, fmt.Errorf("name %q has more than %d instances", out.Key.Name, MaxInstances)
	}
	return out, nil
}

// takeDocuments takes the document and the versions of a row, unless r has other ones.
func (r *Record) takeDocuments(row *Record) error {
	switch {
	case r.Document != nil && row.Document != nil && !bytes.Equal(r.Document, row.Document):
		return errors.New("with different documents")
	case r.Versions != nil && row.Versions != nil && !reflect.DeepEqual(r.Versions, row.Versions):
		return errors.New("with different versions")
	}
	if row.Document != nil {
		r.Document, r.MediaType = row.Document, row.MediaType
	}
	if row.Versions != nil {
		r.Versions = row.Versions
	}
	return nil
}
