package fuel

import (
	"encoding/binary"
	"iter"
)

// maxPart bounds the code in each part of a module that is validated. Only the
// last function may go beyond it. Validation needs more than a hundred times as
// much memory as the code. A local costs as much as an instruction, so it counts as
// a byte, although five bytes can declare thousands.
const maxPart = 1 << 20

// Plain returns parts of the original module, so that each can be validated
// with little memory. A part has some of the functions, and the others only
// trap. If all parts are valid, so is the original module. Custom sections are
// left out.
func (m *Module) Plain() iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		n := len(m.plain.types)
		part, next := m.plain.part(0)
		for yield(part) && next < n {
			part, next = m.plain.part(next)
		}
	}
}

// part returns a module that has functions from a number on, up to maxPart
// bytes. next is the first function that comes after them.
func (m module) part(from int) (part []byte, next int) {
	r := &reader{b: m.parts[sectionCode]}
	n := 0
	if m.has[sectionCode] {
		n = r.count()
	}
	code, size := binary.AppendUvarint(nil, uint64(n)), 0
	next = n
	for i := range n {
		body := r.take(int(r.u32()))
		if i < from || i >= next {
			body = []byte{0, opUnreachable, opEnd}
		} else if size += len(body) + localsOf(body); size > maxPart {
			next = i + 1
		}
		code = append(binary.AppendUvarint(code, uint64(len(body))), body...)
	}
	m.parts[sectionCode] = code
	return m.join(len(code)), next
}

// localsOf returns how many locals the body of a function declares.
func localsOf(body []byte) (n int) {
	r := &reader{b: body}
	for range r.count() {
		n += int(r.u32())
		r.byte()
	}
	return n
}
