package fuel

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
)

// Version is the version of the rewriter. Modules that other versions wrote
// cannot be used.
const Version = 3

// A rewritten module has these exports in addition to its own.
const (
	Export   = "__ec_fuel"  // the counter, a mutable i32 global; it begins at 0, so it must be set before each call
	Start    = "__ec_start" // the start function, if there was one; the host must call it, because it does not run at instantiation
	reserved = "__ec_"
)

// Most is the greatest value that the counter may be set to. With it, no
// function can make the counter wrap around.
const Most = 1 << 30

// These limit what a module may have, so that reading and validating it takes time and memory
// in proportion to its size, and a guest can use little more fuel than it has. They say nothing
// of what compiling takes, which only a process with limits can bound.
const (
	maxBody    = 1 << 20 // bytes of a function
	maxLocals  = 10_000  // locals of a function, including its parameters; the crate regex has more than 500
	maxValues  = 1_000   // parameters of a type, and its results
	maxMutable = 64      // mutable globals, each of which is a variable in each function
	maxNesting = 10_000  // nested blocks
	maxFuncs   = 50_000  // functions that are not imported
	maxLabels  = 10_000  // labels of a br_table
	maxTable   = 65_536  // elements of a table
)

// A Module is a rewritten module.
type Module struct {
	Binary []byte
	Start  bool // the module exports [Start]
	Refill bool // the module asks for more fuel, see [RewriteRefilled]
	plain  module
}

// An Import is the name of something that a module imports.
type Import struct{ Module, Name string }

// Rewrite returns a module that does the same as the given one, but traps with
// "unreachable" when its counter falls below zero. The counter is exported
// under [Export].
//
// The given module must be valid. Rewrite does not check that, and rewriting
// could make an invalid module valid, so that it could change its counter. So
// the caller must have wazero validate all parts that [Module.Plain] returns
// before it runs anything. Rewrite refuses modules whose validation would be
// expensive.
//
// The error is written for the module's author. Rewrite returns one if the
// module
//
//   - imports something that is not a function,
//   - has a table that may grow beyond 65 536 elements, or more than one memory,
//   - exports a name that is reserved for the host,
//   - uses opcodes that WebAssembly 2.0 does not have, or
//   - has more functions, or larger ones, than the limits above allow.
func Rewrite(wasm []byte) (*Module, error) { return RewriteRefilled(wasm, Import{}) }

// RewriteRefilled is like [Rewrite], but the module does not trap. It gets one more
// import, the function refill of type () -> i32. When its counter has fallen below
// zero, the module calls this function and ignores the result. The function
// sets the counter to a new value, or ends the call.
func RewriteRefilled(wasm []byte, refill Import) (*Module, error) {
	m, err := parse(wasm)
	if err != nil {
		return nil, err
	}
	if m.mutable++; m.globals > 1<<20 {
		return nil, fmt.Errorf("%d globals, at most %d are expected", m.globals, 1<<20)
	}
	m.refills = refill != Import{}
	w := &writer{m: m, get: index(opGlobalGet, m.globals), set: index(opGlobalSet, m.globals)}
	code, err := w.code()
	if err != nil {
		return nil, err
	}
	plain := *m
	if m.refills {
		m.addImport(refill)
	}
	m.parts[sectionGlobal] = w.globals()
	m.parts[sectionExport] = w.exports()
	m.parts[sectionCode] = code
	m.has[sectionGlobal], m.has[sectionExport], m.has[sectionStart] = true, true, false
	return &Module{Binary: m.join(len(wasm) + len(wasm)/4), plain: plain, Start: m.start >= 0, Refill: m.refills}, nil
}

// A writer writes the code of the rewritten module.
type writer struct {
	m        *module
	get, set []byte // instructions that read and set the counter
}

func index(op byte, i int) []byte { return appendSize([]byte{op}, i) }

func appendSize(dst []byte, n int) []byte { return binary.AppendUvarint(dst, uint64(n)) }

// grown returns a section with more items at the end.
func grown(section []byte, more int, items []byte) []byte {
	r := &reader{b: section}
	n := 0
	if len(section) > 0 {
		n = int(r.u32())
	}
	return slices.Concat(binary.AppendUvarint(nil, uint64(n+more)), section[r.at:], items)
}

func (w *writer) globals() []byte {
	return grown(w.m.parts[sectionGlobal], 1, []byte{valueI32, 1, opI32Const, 0, opEnd})
}

func (w *writer) exports() []byte {
	item := func(name string, kind byte, index int) []byte {
		return appendSize(append(appendName(nil, name), kind), index)
	}
	items, n := item(Export, kindGlobal, w.m.globals), 1
	if w.m.start >= 0 {
		items, n = append(items, item(Start, kindFunction, w.m.moved(w.m.start))...), 2
	}
	return grown(w.m.parts[sectionExport], n, items)
}

// join writes the module from its sections.
func (m *module) join(size int) []byte {
	out := append(make([]byte, 0, size), header...)
	add := func(id int, content []byte) {
		out = append(appendSize(append(out, byte(id)), len(content)), content...)
	}
	for _, id := range order {
		if m.has[id] {
			add(id, m.parts[id])
		}
	}
	if m.names != nil {
		add(sectionCustom, m.names)
	}
	return out
}

// code returns the code section with charges and checks.
func (w *writer) code() ([]byte, error) {
	r := &reader{b: w.m.parts[sectionCode]}
	n := 0
	if w.m.has[sectionCode] {
		n = r.count()
	}
	if r.err == nil && n != len(w.m.types) {
		return nil, fmt.Errorf("%d functions are declared and %d have a body", len(w.m.types), n)
	}
	out := binary.AppendUvarint(make([]byte, 0, len(r.b)+len(r.b)/4), uint64(n))
	var body []byte
	for i := range n {
		code := r.take(int(r.u32()))
		if r.err != nil {
			break
		}
		var err error
		if body, err = w.function(body[:0], code, w.m.params[w.m.types[i]]); err != nil {
			return nil, fmt.Errorf("%s: %w", w.m.function(w.m.imported+i), err)
		}
		out = append(binary.AppendUvarint(out, uint64(len(body))), body...)
	}
	if !w.m.has[sectionCode] {
		return nil, r.err
	}
	return out, r.end()
}

// function appends the body of a function, with charges and checks, to dst.
func (w *writer) function(dst, code []byte, params int) ([]byte, error) {
	if len(code) > maxBody {
		return nil, fmt.Errorf("its body has %d bytes, at most %d are expected", len(code), maxBody)
	}
	s, first, err := w.m.body(code, params)
	if err != nil {
		return nil, err
	}
	dst = append(dst, code[:first]...)
	if len(s.lengths) > 0 {
		if s.locals >= maxLocals {
			return nil, errors.New("no local is left for the length of what it moves")
		}
		dst = grown(code[:first], 1, []byte{1, valueI32})
	}
	at, sites, lengths := first, s.sites(), s.lengths
	for i := 0; i < len(sites) || len(lengths) > 0; {
		if i == len(sites) || len(lengths) > 0 && lengths[0].at < sites[i].at {
			dst = w.m.renumber(dst, &s.reader, at, lengths[0].at)
			at = lengths[0].at
			dst = w.chargeLength(dst, lengths[0], s.locals)
			lengths = lengths[1:]
			continue
		}
		dst = w.m.renumber(dst, &s.reader, at, sites[i].at)
		at = sites[i].at
		dst = w.charge(dst, sites[i])
		i++
	}
	return w.m.renumber(dst, &s.reader, at, len(code)), nil
}

// charge appends the charge and the check of a site.
func (w *writer) charge(dst []byte, s site) []byte {
	if s.weight > 0 {
		dst = append(dst, w.get...)
		dst = appendSigned(append(dst, opI32Const), int32(s.weight))
		dst = append(dst, opI32Sub)
		dst = append(dst, w.set...)
	}
	if s.look {
		dst = w.look(dst)
	}
	return dst
}

// look appends a check: it traps if the counter is below zero, or calls the
// function that gives more fuel. This is in the else branch, because wazero
// puts that behind the function's code. So nothing is jumped over while there
// is fuel.
func (w *writer) look(dst []byte) []byte {
	dst = append(append(dst, w.get...), opI32Const, 0, opI32GeS, opIf, emptyBlock, opElse)
	if !w.m.refills {
		return append(dst, opUnreachable, opEnd)
	}
	return append(appendSize(append(dst, opCall), w.m.imported), opDrop, opEnd)
}

// chargeLength appends a charge for the length on top of the stack, and a
// check. The stack stays as it is.
func (w *writer) chargeLength(dst []byte, s site, local int) []byte {
	get := index(opLocalGet, local)
	dst = append(dst, index(opLocalTee, local)...)
	// A length above most would make the instruction fail anyway. Limited to
	// most, it cannot make the counter wrap around.
	clamped := func(dst []byte, most int32) []byte {
		limit := appendSigned([]byte{opI32Const}, most)
		return append(slices.Concat(dst, get, limit, get, limit), opI32LtU, opSelect)
	}
	charge := slices.Clone(w.get)
	switch s.length {
	case opMemoryGrow:
		charge = appendSigned(append(charge, opI32Const), weightGrow)
	case miscTableGrow:
		size := binary.AppendUvarint([]byte{opMisc, miscTableSize}, uint64(s.table))
		charge = append(clamped(append(charge, size...), maxTable), opI32Add, opI32Const, tableShift, opI32ShrU)
	case miscTableInit, miscTableCopy, miscTableFill:
		charge = append(append(charge, get...), opI32Const, tableShift, opI32ShrU)
	default:
		charge = append(append(charge, get...), opI32Const, memoryShift, opI32ShrU)
	}
	dst = append(append(dst, charge...), opI32Sub)
	return w.look(append(dst, w.set...))
}
