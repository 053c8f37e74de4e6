package etcd

import (
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"github.com/cespare/xxhash/v2"

	"github.com/edgecache/edgecache/registry"
)

// A pair is a key of a service, without what all its keys have in common, and its
// value.
type pair struct {
	id    string
	value []byte
	lease int64
}

// A directory has all pairs of a service at one moment. It never changes. A watch
// keeps those of all services in memory, so their texts stand together, and the
// records of the cache share the document.
type directory struct {
	path     string
	ids      string // one after the other
	document []byte // a JSON list of the values
	slots    []slot
	revision registry.Revision
}

// A slot says where a directory has a pair.
type slot struct {
	id     uint32 // the end of the id
	isText bool   // the value is no JSON, and a text in the document
	value  int    // the end of the value
	lease  int64
}

// newDirectory returns the directory with the given pairs, which are sorted by
// id, as of a revision.
func newDirectory(path string, pairs []pair, epoch uint64, revision int64) *directory {
	size, idSize := 2, 0
	for _, p := range pairs {
		size += len(p.value) + 1
		idSize += len(p.id)
	}
	d := &directory{path: path, document: append(make([]byte, 0, size), '['), slots: make([]slot, 0, len(pairs))}
	var ids strings.Builder
	ids.Grow(idSize)
	for i, p := range pairs {
		if i > 0 {
			d.document = append(d.document, ',')
		}
		isText := !json.Valid(p.value)
		if isText {
			quoted, _ := json.Marshal(string(p.value)) // a text always marshals
			d.document = append(d.document, quoted...)
		} else {
			d.document = append(d.document, p.value...)
		}
		ids.WriteString(p.id)
		d.slots = append(d.slots, slot{uint32(ids.Len()), isText, len(d.document), p.lease})
	}
	d.document, d.ids = append(d.document, ']'), ids.String()
	token := strconv.FormatUint(xxhash.Sum64String(d.ids), 36) + "-" + strconv.FormatUint(xxhash.Sum64(d.document), 36)
	d.revision = registry.Revision{Epoch: epoch, Order: uint64(revision), Token: token}
	return d
}

// pair returns a pair, and where its value is in the document.
func (d *directory) pair(i int) (pair, registry.Span) {
	from, at := uint32(0), 1
	if i > 0 {
		from, at = d.slots[i-1].id, d.slots[i-1].value+1
	}
	s := d.slots[i]
	p := pair{d.ids[from:s.id], d.document[at:s.value:s.value], s.lease}
	if s.isText {
		var text string
		_ = json.Unmarshal(p.value, &text) // it was made from a text
		p.value = []byte(text)
	}
	return p, registry.Span{Off: uint32(at), Len: uint32(s.value - at)}
}

// pairs returns copies of all pairs. d may be nil.
func (d *directory) pairs() []pair {
	if d == nil {
		return nil
	}
	out := make([]pair, len(d.slots))
	for i := range out {
		out[i], _ = d.pair(i)
	}
	return out
}

// An update is what an event says about a pair.
type update struct {
	pair
	gone bool
}

// with returns the pairs after some updates. d may be nil.
func (d *directory) with(updates []update) []pair {
	pairs := d.pairs()
	for _, u := range updates {
		at, found := slices.BinarySearchFunc(pairs, u.id, func(p pair, id string) int { return strings.Compare(p.id, id) })
		switch {
		case found && u.gone:
			pairs = slices.Delete(pairs, at, at+1)
		case found:
			pairs[at] = u.pair
		case !u.gone:
			pairs = slices.Insert(pairs, at, u.pair)
		}
	}
	return pairs
}

// isListed reports whether a key is directly in the directory. Only a nested layout
// has others: single keys, and directories that have nothing but directories. They
// can be looked up, but in a list of services they would repeat each instance.
func (d *directory) isListed() bool {
	from := uint32(0)
	for _, s := range d.slots {
		if s.id > from && !strings.Contains(d.ids[from:s.id], "/") {
			return true
		}
		from = s.id
	}
	return false
}
