package fuel

import "slices"

// Imported functions come first in a module's numbering. So the import that gives
// more fuel moves each of the module's own functions up by one.

// function reads the number of a function, and notes where it was.
func (r *reader) function() uint32 {
	r.functions = append(r.functions, r.at)
	return r.u32()
}

// moved returns the number that a function has in the rewritten module.
func (m *module) moved(function int) int {
	if m.refills && function >= m.imported {
		return function + 1
	}
	return function
}

// renumber appends r's bytes between two offsets to dst, with the new numbers of the
// functions that r has noted. The calls for one reader must go from front to back.
func (m *module) renumber(dst []byte, r *reader, from, to int) []byte {
	for ; len(r.functions) > 0 && r.functions[0] < to; r.functions = r.functions[1:] {
		number := reader{b: r.b, at: r.functions[0]}
		dst = append(dst, r.b[from:number.at]...)
		dst = appendSize(dst, m.moved(int(number.u32())))
		from = number.at
	}
	return append(dst, r.b[from:to]...)
}

// addImport adds the import of a function of type () -> i32, and renumbers the
// functions in all sections but the code.
func (m *module) addImport(f Import) {
	m.parts[sectionType] = grown(m.parts[sectionType], 1, []byte{typeFunction, 0, 1, valueI32})
	item := slices.Concat(appendName(nil, f.Module), appendName(nil, f.Name), index(kindFunction, len(m.params)))
	m.parts[sectionImport] = grown(m.parts[sectionImport], 1, item)
	m.has[sectionType], m.has[sectionImport] = true, true
	for section, functions := range m.functions {
		if r := (&reader{b: m.parts[section], functions: functions}); len(functions) > 0 {
			m.parts[section] = m.renumber(nil, r, 0, len(r.b))
		}
	}
	m.names = m.functionNames(m.names)
}

func appendName(dst []byte, name string) []byte { return append(appendSize(dst, len(name)), name...) }
