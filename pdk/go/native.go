//go:build !wasip1

package edgecache

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/fnv"
	"slices"
	"strings"
	"unsafe"
)

// A Sample is an instance in a test.
type Sample struct {
	ID, Address, Zone, Version string
	Port                       uint16
	Weight                     uint32
	Health                     Health
	TLS                        bool
	Meta                       []any // in the order of needs.meta: a string, or nil if it is absent

	Registered   int64 // milliseconds since 1970 UTC
	Region, Node string
	Tags         []string
	Priority     uint16
}

// hasMore reports whether a field is set that the manifest has to name in
// needs.instance.
func (s Sample) hasMore() bool {
	return s.Registered != 0 || s.Region+s.Node != "" || len(s.Tags) > 0 || s.Priority != 0
}

// A Request is a call in a test. There is only one arena, so tests must not use
// several requests at the same time.
type Request struct {
	Name       string
	Attributes []any // in the order of the manifest's needs: a string, a uint32, or nil if it is missing
	Instances  []Sample
	Now        int64 // milliseconds since 1970 UTC
	TooLong    bool
}

// A Decision is what a filter has decided in a test.
type Decision struct {
	Verdict Verdict
	Kept    []int // the numbers of the instances that are left, in order
	Status  int   // of a denial; 0: the request was not denied
	Reason  string
	Failure string // the text that Fail was given

	// What the filter has set, by the numbers of the instances; nil: nothing.
	Weights    map[int]uint32
	Priorities map[int]uint16
}

var native struct {
	config map[string]string
	said   string
	log    []string

	weights    map[int]uint32
	priorities map[int]uint16
}

// Start runs the filter's start. config has the values that Config returns, by
// their pointers. Tests call Start before Decide.
func Start(config map[string]string) error {
	native.config, native.said, native.log = config, "", nil
	if start() != 0 {
		return errors.New(native.said)
	}
	return nil
}

// Logged returns what the filter wrote to the log since Start.
func Logged() []string { return native.log }

// ZoneHash returns the value that the attribute client.zone#hash has for a
// zone.
func ZoneHash(zone string) uint32 {
	h := fnv.New32a()
	_, _ = h.Write([]byte(zone))
	return h.Sum32()
}

// Decide asks the filter to decide the request.
func (r *Request) Decide() Decision {
	c := arena()
	end := r.write(c)
	if end > inSize {
		panic("edgecache: the request does not fit into a frame")
	}
	native.weights, native.priorities = nil, nil
	v := decides(c.begin(uint32(end)))
	d := Decision{Verdict: v, Weights: native.weights, Priorities: native.priorities}
	out := func(off int) []byte { return memoryAt(int(c.out)+off, outSize-off) }
	n, arg := len(r.Instances), uint32(v>>32)
	switch byte(v) {
	case actDeny:
		d.Status, d.Reason = int(uint16(v>>16)), string(out(0)[:arg])
	case actFail:
		d.Failure = native.said
	case actOrder:
		for i := range int(arg) {
			d.Kept = append(d.Kept, int(binary.LittleEndian.Uint16(out(2*i))))
		}
	default:
		var others []int
		for i := range n {
			if byte(v) == byte(Pass) || byte(v) == actMask32 && arg>>i&1 != 0 || byte(v) == actMask && out(0)[i/8]>>(i%8)&1 != 0 {
				d.Kept = append(d.Kept, i)
			} else {
				others = append(others, i)
			}
		}
		if v&first != 0 {
			d.Kept = append(d.Kept, others...)
		}
	}
	return d
}

// Rewrite asks the filter to rewrite a document, and returns what becomes of it.
// The request has no instances.
func (r *Request) Rewrite(doc string) (string, Decision) {
	c := arena()
	end := r.write(c)
	if end+len(doc) > inSize {
		panic("edgecache: the document does not fit into a frame of a test")
	}
	copy(memoryAt(end, len(doc)), doc)
	c.document, c.documentLength = uint32(end), uint32(len(doc))
	d := Decision{Verdict: rewrite(c.begin(uint32(end)))}
	var next strings.Builder
	done := 0
	switch byte(d.Verdict) {
	case actFail:
		d.Failure = native.said
	case actEdit:
		for n, text := range document.texts {
			e := (*edit)(c.at(c.out + uint32(n)*uint32(unsafe.Sizeof(edit{}))))
			next.WriteString(doc[done:e.from])
			next.WriteString(text)
			done = int(e.to)
		}
	}
	next.WriteString(doc[done:])
	return next.String(), d
}

// Made returns the call that the last Decide has built. Benchmarks of decide
// need it.
func Made() *Call { return arena() }

// memoryAt returns a part of the arena.
func memoryAt(off, length int) []byte {
	return unsafe.Slice((*byte)(arena().at(uint32(off))), length)
}

// write writes a frame as the host does, and returns the frame's length.
func (r *Request) write(c *Call) int {
	const header, slotSize = 64, 8
	stride, asked := int(unsafe.Sizeof(Instance{})), slices.ContainsFunc(r.Instances, Sample.hasMore)
	if asked {
		stride = int(priorityOff) + 8
	}
	const rows = header + maxSlots*slotSize
	w := writer{c: c, b: memoryAt(0, inSize), strings: rows + len(r.Instances)*stride}
	w.end = w.strings
	*c = Call{
		magic: 0x31464345, header: header, version: c.version + 1, now: uint64(r.Now), count: uint32(len(r.Instances)),
		instances: rows, stride: uint16(stride), attributes: uint16(len(r.Attributes)), slots: header,
		out: inSize, outCapacity: outSize, name: w.text(r.Name), nameLength: uint32(len(r.Name)),
	}
	if r.TooLong {
		c.flags = 1 << 4
	}
	for i, a := range r.Attributes {
		w.fill(c.slot(header, i), a)
	}
	for i := range r.Instances {
		w.instance(c.At(i), &r.Instances[i])
		if asked {
			w.more(c.At(i).more(), &r.Instances[i])
			*(*uint16)(unsafe.Add(unsafe.Pointer(c.At(i)), priorityOff)) = r.Instances[i].Priority
		}
	}
	return w.end
}

// A writer puts texts into a frame, behind the frame's instances.
type writer struct {
	c            *Call
	b            []byte
	strings, end int
}

// text adds a text, or finds the same text if it is there already: equal texts
// must have the same Place.
func (w *writer) text(s string) uint32 {
	if at := bytes.Index(w.b[w.strings:w.end], []byte(s)); at >= 0 && s != "" {
		return uint32(w.strings + at)
	}
	at := w.end
	w.end += copy(w.b[at:], s)
	return uint32(at)
}

func (w *writer) fill(s *slot, value any) {
	switch v := value.(type) {
	case nil:
		*s = slot{absent, 0}
	case uint32:
		*s = slot{v, numeric}
	case string:
		*s = slot{w.text(v), uint32(len(v))}
	default:
		panic("edgecache: a string, a uint32 or nil expected")
	}
}

// slots writes a slot for each value, and returns where they begin.
func (w *writer) slots(values []any) uint32 {
	at := uint32(w.end+3) &^ 3
	w.end = int(at) + len(values)*int(unsafe.Sizeof(slot{}))
	for k, value := range values {
		w.fill(w.c.slot(at, k), value)
	}
	return at
}

func (w *writer) instance(in *Instance, s *Sample) {
	id := fnv.New64a()
	_, _ = id.Write([]byte(s.ID))
	*in = Instance{
		idHash: id.Sum64(), zoneHash: ZoneHash(s.Zone), weight: s.Weight, port: s.Port, health: s.Health,
		address: w.text(s.Address), addressLength: uint16(len(s.Address)), zone: w.text(s.Zone), zoneLength: uint16(len(s.Zone)),
		id: w.text(s.ID), idLength: uint16(len(s.ID)), version: w.text(s.Version), versionLength: uint16(len(s.Version)),
	}
	if s.TLS {
		in.flags = 1
	}
	if len(s.Meta) > 0 {
		in.meta = w.slots(s.Meta)
	}
}

func (w *writer) more(m *more, s *Sample) {
	*m = more{
		registered: s.Registered, region: w.text(s.Region), regionLength: uint16(len(s.Region)), node: w.text(s.Node), nodeLength: uint16(len(s.Node)),
	}
	tags := make([]any, len(s.Tags))
	for i, tag := range s.Tags {
		tags[i] = tag
	}
	m.tags, m.tagCount = w.slots(tags), uint32(len(tags))
}

func hostLog(_ Level, text string) { native.log = append(native.log, text) }

func hostWeight(i int, hundredths uint32) {
	if native.weights == nil {
		native.weights = map[int]uint32{}
	}
	native.weights[i] = hundredths
}

func hostPriority(i int, priority uint16) {
	if native.priorities == nil {
		native.priorities = map[int]uint16{}
	}
	native.priorities[i] = priority
}

func hostError(text string) { native.said = text }

func hostConfig(key string, buffer []byte) int {
	value, ok := native.config[key]
	if !ok {
		return -1
	}
	if len(value) <= len(buffer) {
		copy(buffer, value)
	}
	return len(value)
}
