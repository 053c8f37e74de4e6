package fuel

import "slices"

// Stack returns the size of the stack that a module has at the beginning of its memory, or 0.
// LLVM's linker makes the first global the stack pointer. The stack grows down from there, so it
// has all lower addresses if no data lies among them.
func Stack(wasm []byte) uint32 {
	m := &module{}
	if m.split(&reader{b: wasm, at: len(header)}) != nil {
		return 0
	}
	r := &reader{b: m.parts[sectionGlobal]}
	if r.count() == 0 || string(r.take(3)) != string([]byte{valueI32, 1, opI32Const}) {
		return 0
	}
	top := r.address()
	if top == 0 || !m.has[sectionData] {
		return uint32(top)
	}
	data, ok := segments(m.parts[sectionData])
	if !ok || slices.ContainsFunc(data, func(s segment) bool { return s.at < top }) {
		return 0
	}
	return uint32(top)
}
