package edgecache

import (
	"strings"
	"unsafe"
)

// The host writes each call over the last one, so a string that pointed into the
// frame would change while a filter keeps it. Every string that the kit returns is
// therefore part of a copy. A mere function call for each string would take most of the
// fuel that an instance has, so all texts of a record are copied at once, before the
// filter runs, and later calls about the same record reuse that copy.

const (
	maxRecords = 256 // whose copies are kept
	maxSlots   = 32  // attributes of a call

	// maxCompared is the length up to which an attribute is compared with its last copy.
	// Comparing takes far more fuel for each byte than copying.
	maxCompared = 64
)

// A recordCopy has the texts of one version of a record.
type recordCopy struct {
	version uint64
	skipped uint32 // bytes from the first instance to the start of texts
	texts   string
}

// records has the latest copies. Each has one possible place, where it replaces another.
var records [maxRecords]recordCopy

// current is the copy for the present call.
var current struct {
	data  unsafe.Pointer
	start uint32 // the offset in the frame that data stands for
	last  uint32 // the index of its last byte
}

// attributes has the latest copy of each attribute.
var attributes struct {
	texts  [maxSlots]string
	copied uint32 // a bit for each text that is of the present call
}

// spare is unused memory for copies of what is in the room. A large allocation may start
// the garbage collector, for which only ec_room has the fuel.
var spare []byte

// begin prepares a call that the host has just written. The texts of its record lie
// between the instances and the offset end.
func (c *Call) begin(end uint32) *Call {
	r := &records[c.version%maxRecords]
	if r.version != c.version {
		skipped := c.count * uint32(c.stride)
		start := c.instances + skipped
		*r = recordCopy{c.version, skipped, clone(c.view(start, max(end-start, 1)))}
	}
	current.data = unsafe.Pointer(unsafe.StringData(r.texts))
	current.start, current.last = c.instances+r.skipped, uint32(len(r.texts)-1)
	attributes.copied = 0
	return c
}

// view returns a text of the frame without a copy. It must not reach the filter.
func (c *Call) view(off, length uint32) string {
	return unsafe.String((*byte)(c.at(off)), length)
}

func clone(text string) string {
	if text == "" || len(text) > len(spare) {
		return strings.Clone(text)
	}
	to := spare[:copy(spare, text)]
	spare = spare[len(to):]
	return unsafe.String(&to[0], len(to))
}

// recordText returns a text of the record. An empty or absent text has any offset, and
// min keeps its pointer inside the copy, as the garbage collector demands.
func recordText(off, length uint32) string {
	return unsafe.String((*byte)(unsafe.Add(current.data, min(off-current.start, current.last))), length)
}

// attribute returns the text of an attribute, which is copied at most once in a call.
func (c *Call) attribute(i int, s *slot) string {
	if attributes.copied&(1<<i) == 0 {
		attributes.copied |= 1 << i
		if text := c.view(s.off, s.length); len(text) > maxCompared || text != attributes.texts[i] {
			attributes.texts[i] = strings.Clone(text)
		}
	}
	return attributes.texts[i]
}
