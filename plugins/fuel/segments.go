package fuel

import "fmt"

// A reader of modules usually reserves memory for as many items as a vector
// claims to have. For segments and names, that could be gigabytes for a module
// of twenty bytes. So these functions check the vectors, also those that the
// rewriter does not change.

func (m *module) readElements(r *reader) error {
	for i := range r.count() {
		kind := r.u32()
		if r.err == nil && kind > 7 {
			return fmt.Errorf("element segment %d is of kind %d, 0 to 7 are known", i, kind)
		}
		if kind&3 == 2 { // it names its table
			r.u32()
		}
		if kind&1 == 0 { // it has an offset in the table
			if err := m.constant(r); err != nil {
				return err
			}
		}
		if kind&3 != 0 { // it has a kind of elements
			r.byte()
		}
		for range r.count() {
			if kind&4 == 0 {
				r.function()
			} else if err := m.constant(r); err != nil {
				return err
			}
		}
	}
	return r.err
}

func (m *module) readData(r *reader) error {
	for i := range r.count() {
		kind := r.u32()
		if r.err == nil && kind > 2 {
			return fmt.Errorf("data segment %d is of kind %d, 0 to 2 are known", i, kind)
		}
		if kind == 2 { // it names its memory
			r.u32()
		}
		if kind != 1 { // it has an address
			if err := m.constant(r); err != nil {
				return err
			}
		}
		r.take(r.count())
	}
	return r.err
}

// functionNames returns a section that has only the names of functions from the
// given one, under their new numbers. It returns nil if that is malformed.
func (m *module) functionNames(section []byte) []byte {
	r := &reader{b: section}
	for r.name(); r.more(); {
		id := r.byte()
		content := r.take(int(r.u32()))
		if id != 1 || r.err != nil {
			continue
		}
		names := &reader{b: content}
		for range names.count() {
			names.function()
			names.name()
		}
		if names.end() != nil {
			return nil
		}
		content = m.renumber(nil, names, 0, len(content))
		out := append([]byte{4}, "name"...)
		out = append(out, 1)
		return append(appendSize(out, len(content)), content...)
	}
	return nil
}
