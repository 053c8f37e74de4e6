package filter

import (
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"slices"
	"strings"
	"sync/atomic"
	"unsafe"

	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// An entryFrame is the part of a frame that describes a record. It is made once
// for each record, and copied to each instance that is asked about the record.
type entryFrame struct {
	version  uint64
	part     []byte // the instances, and then their strings; in an arena, it begins at entryOff
	stride   int    // how many bytes each instance takes
	n        int    // how many instances there are
	zones    []zoneAt
	name     uint32 // the offset of the record's name
	nameSize uint32
	values   [][2]uint32 // offset and length of the values that needs.record names
	memo     memo[decision]
	growth   registry.Growth // by memo and moved
	past     past
	err      error // why the record has no frame

	offsets []uint32              // for a record that needs a room, where part contains offsets; see room.go
	moved   atomic.Pointer[moved] // for such a record, part with the offsets for the last room
}

// A zoneAt tells where a frame has the name of a zone. If the client is in the
// same zone, its slot gets the same offset. So guests can compare offsets
// instead of names.
type zoneAt struct {
	zone string
	hash uint32
	off  uint32
}

var frameVersions atomic.Uint64

// frameOf returns the frame of a record. It makes the frame at the first call,
// and keeps it with the record.
func (g *generation) frameOf(rec *registry.Record) *entryFrame {
	if e := rec.Derived(g.owner); e != nil {
		return e.(*entryFrame)
	}
	return rec.Derive(g.owner, newFrame(rec, &g.Module.Manifest.Needs, g.rooms)).(*entryFrame)
}

// newFrame encodes a record with the fields that the manifest asks for. If
// rooms is set, the guest can take records that do not fit into its arena.
func newFrame(rec *registry.Record, needs *guest.Needs, rooms bool) *entryFrame {
	e := &entryFrame{version: frameVersions.Add(1), n: len(rec.Instances), stride: instanceStride}
	if most := mostInstances(rooms); e.n > most {
		e.err = fmt.Errorf("%s has %d instances, this filter is asked about %d at most%s", rec.Key, e.n, most, unlessRooms(rooms))
		return e
	}
	if len(needs.Instance) > 0 {
		e.stride = widerStride
	}
	if slices.Contains(needs.Instance, guest.FieldPriority) {
		e.stride = widestStride
	}
	w := frameWriter{part: make([]byte, e.n*e.stride), stride: e.stride, seen: map[string]uint32{}, lists: map[string]uint32{}, needs: needs, notes: rooms}
	e.name, e.nameSize = w.string(rec.Key.Name)
	for _, what := range needs.Record {
		e.values = append(e.values, w.value(valueOf(rec, what)))
	}
	for i := range rec.Instances {
		w.instance(i, &rec.Instances[i])
	}
	e.part = w.part
	told := map[string]bool{"": true}
	for i := range rec.Instances {
		if zone := rec.Instances[i].Zone; !told[zone] {
			told[zone] = true
			e.zones = append(e.zones, zoneAt{zone, zoneHash(zone), w.seen[zone]})
		}
	}
	// Whether the record fits must not depend on the client, so space is left for its texts.
	switch size := entryOff + len(e.part); {
	case size <= usualEntry && e.n <= maxInstances:
	case rooms && size <= maxRoom:
		e.offsets = w.offsets
	case size <= maxEntry && e.n <= maxInstances:
	default:
		most := map[bool]int{false: maxEntry, true: maxRoom}[rooms]
		e.err, e.part = fmt.Errorf("%s takes %d bytes in a filter's frame, at most %d fit%s", rec.Key, size, most, unlessRooms(rooms)), nil
	}
	return e
}

// keep keeps a copy of a decision.
func (e *entryFrame) keep(k key, d decision) {
	d.picks, d.weights = append([]int32(nil), d.picks...), append([]registry.Weighting(nil), d.weights...)
	size := 4*cap(d.picks) + int(unsafe.Sizeof(registry.Weighting{}))*cap(d.weights)
	if d.deny != nil {
		size += registry.SizeOf(d.deny)
	}
	e.growth.Add(e.memo.put(k, d, size))
}

// zoneAt returns where a zone lies, nil if no instance is in it.
func (e *entryFrame) zoneAt(zone string) *zoneAt {
	for i := range e.zones {
		if e.zones[i].zone == zone {
			return &e.zones[i]
		}
	}
	return nil
}

type frameWriter struct {
	part   []byte
	stride int
	seen   map[string]uint32 // the offset of each string that was written
	lists  map[string]uint32 // the offset of each list of tags that was written
	needs  *guest.Needs

	notes   bool     // keep offsets
	offsets []uint32 // where part contains offsets
}

// offset writes an offset into the part, and notes where it did.
func (w *frameWriter) offset(at int, off uint32) {
	binary.LittleEndian.PutUint32(w.part[at:], off)
	if w.notes {
		w.offsets = append(w.offsets, uint32(at))
	}
}

// string writes a string, unless it was written already, and returns its offset
// in the arena.
func (w *frameWriter) string(s string) (off, size uint32) {
	off, ok := w.seen[s]
	if !ok {
		off = uint32(entryOff + len(w.part))
		w.part = append(w.part, s...)
		w.seen[s] = off
	}
	return off, uint32(len(s))
}

// value writes a text that may be absent, and returns what its slot contains.
func (w *frameWriter) value(text string, ok bool) [2]uint32 {
	if !ok {
		return [2]uint32{slotAbsent, 0}
	}
	off, size := w.string(text)
	return [2]uint32{off, size}
}

// valueOf returns a value that needs.record names.
func valueOf(rec *registry.Record, what string) (text string, ok bool) {
	switch what {
	case guest.RecordKind:
		return string(rec.Kind), rec.Kind != ""
	case guest.RecordTags:
		return strings.Join(rec.Tags, "\n"), len(rec.Tags) > 0
	}
	return rec.Metadata.Get(what)
}

func (w *frameWriter) instance(i int, in *registry.Instance) {
	row, at := i*w.stride, in.Main()
	put := func(off, size int, s string) {
		o, n := w.string(s)
		w.offset(row+off, o)
		binary.LittleEndian.PutUint16(w.part[row+size:], uint16(min(n, 0xffff)))
	}
	put(16, 20, at.Address)
	put(44, 26, in.Version)
	put(32, 36, in.Zone)
	put(40, 38, in.ID)
	if len(w.needs.Meta) > 0 {
		values := make([]*string, len(w.needs.Meta))
		for k, key := range w.needs.Meta {
			if value, ok := in.Metadata.Get(key); ok {
				values[k] = &value
			}
		}
		w.offset(row+28, w.slots(values))
	}
	for _, field := range w.needs.Instance {
		switch field {
		case guest.FieldRegistered:
			binary.LittleEndian.PutUint64(w.part[row+48:], uint64(in.Registered))
		case guest.FieldRegion:
			put(56, 64, in.Region)
		case guest.FieldNode:
			put(60, 66, in.Node)
		case guest.FieldTags:
			w.tags(row, in.Tags)
		case guest.FieldMetadata:
			w.metadata(row, in.Metadata)
		case guest.FieldPriority:
			binary.LittleEndian.PutUint16(w.part[row+80:], in.Priority)
		}
	}
	id := fnv.New64a()
	_, _ = id.Write([]byte(in.ID))
	le, to := binary.LittleEndian, w.part[row:]
	le.PutUint64(to[0:], id.Sum64())
	le.PutUint32(to[8:], zoneHash(in.Zone))
	le.PutUint32(to[12:], in.Weight)
	le.PutUint16(to[22:], at.Port)
	to[24] = byte(in.Health)
	if at.TLS {
		to[25] = instanceTLS
	}
}

// tags writes the tags of an instance. Instances with the same tags share one
// list.
func (w *frameWriter) tags(row int, tags []string) {
	if len(tags) == 0 {
		return
	}
	all := strings.Join(tags, "\x00")
	off, ok := w.lists[all]
	if !ok {
		values := make([]*string, len(tags))
		for i := range tags {
			values[i] = &tags[i]
		}
		off = w.slots(values)
		w.lists[all] = off
	}
	w.offset(row+68, off)
	binary.LittleEndian.PutUint32(w.part[row+72:], uint32(len(tags)))
}

// metadata writes all keys and values of an instance, and an absent slot after them.
func (w *frameWriter) metadata(row int, pairs registry.Metadata) {
	if len(pairs) == 0 {
		return
	}
	texts := make([]*string, 0, 2*len(pairs)+1)
	for i := range pairs {
		texts = append(texts, &pairs[i].Key, &pairs[i].Value)
	}
	w.offset(row+76, w.slots(append(texts, nil)))
}

// slots writes a list of slots for some texts, and returns its offset. A text
// that is nil is absent.
func (w *frameWriter) slots(values []*string) uint32 {
	places := make([][2]uint32, len(values))
	for k, value := range values {
		places[k] = [2]uint32{slotAbsent, 0}
		if value != nil {
			places[k][0], places[k][1] = w.string(*value)
		}
	}
	for len(w.part)%4 != 0 {
		w.part = append(w.part, 0)
	}
	at := len(w.part)
	w.part = append(w.part, make([]byte, len(values)*slotSize)...)
	for k, place := range places {
		to := at + k*slotSize
		binary.LittleEndian.PutUint32(w.part[to+4:], place[1])
		if place[0] == slotAbsent {
			binary.LittleEndian.PutUint32(w.part[to:], slotAbsent)
		} else {
			w.offset(to, place[0])
		}
	}
	return uint32(entryOff + at)
}

// zoneHash returns the 32-bit FNV-1a hash of a zone, which is part of the ABI.
func zoneHash(zone string) uint32 {
	h := uint32(2166136261)
	for i := range len(zone) {
		h = (h ^ uint32(zone[i])) * 16777619
	}
	return h
}
