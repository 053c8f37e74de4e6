package fuel

import (
	"errors"
	"fmt"
	"slices"
)

// A site is a place in a function at which fuel is charged or checked.
type site struct {
	at     int // the offset in the function's body
	weight uint32
	look   bool   // check whether there is fuel left
	length uint16 // the opcode whose length is charged, which is opMemoryGrow or in misc; 0: none
	table  uint32 // the table that table.grow changes
}

// A scan reads a function's body once, and finds out where to charge and check.
type scan struct {
	reader
	m      *module
	locals int       // including the parameters
	open   []control // the blocks that have begun and not ended

	blocks  []site // one for each basic block
	regions []site // one for the function and each loop, without the loops inside
	calls   []site // a look after each call
	lengths []site // one before each instruction with a length
	table   bool   // a br_table sits in a loop
}

// A control is a function, a block, a loop or an if that has begun and not
// ended.
type control struct {
	region int // the index in regions of the site that charges its instructions
	loop   bool
	inLoop bool
}

// body finds the sites of a function. first is the offset of its first
// instruction.
func (m *module) body(code []byte, params int) (s *scan, first int, err error) {
	s = &scan{reader: reader{b: code}, m: m, locals: params}
	groups := s.count()
	for range groups {
		n := s.u32()
		s.byte()
		if s.err == nil && (n > maxLocals || s.locals+int(n) > maxLocals) {
			return nil, 0, fmt.Errorf("more than %d locals", maxLocals)
		}
		s.locals += int(n)
	}
	first = s.at
	entry := uint32(weightEntry + s.locals/localsShare)
	s.blocks = append(s.blocks, site{at: first, weight: entry, look: true})
	s.regions = append(s.regions, site{at: first, weight: entry, look: true})
	s.open = append(s.open, control{})
	for len(s.open) > 0 && s.err == nil {
		s.instruction()
	}
	return s, first, s.end()
}

func (s *scan) instruction() {
	at := s.at
	op := s.byte()
	known := instructions[op]
	index := uint32(op)
	switch op {
	case opMisc:
		if index = s.u32(); index < uint32(len(misc)) {
			known = misc[index]
		}
	case opVector:
		if index = s.u32(); index < uint32(len(vector)) {
			known = vector[index]
		}
	}
	if s.err != nil {
		return
	}
	weight, table := uint32(known.weight), uint32(0)
	switch {
	case known.imm == immUnknown:
		s.at = at
		s.fail(fmt.Errorf("opcode %#x %#x is not supported", op, index))
		return
	case op == opCall:
		if f := s.function(); f < uint32(s.m.imported) {
			weight = weightHost
		}
	case op == opGlobalGet || op == opGlobalSet:
		if g := s.u32(); g >= uint32(s.m.globals) {
			s.fail(fmt.Errorf("global %d is used, there are %d", g, s.m.globals))
		}
	case op == opMisc && index == miscTableGrow:
		if table = s.u32(); s.err == nil && (int(table) >= len(s.m.endless) || s.m.endless[table]) {
			s.fail(fmt.Errorf("table %d may grow without bound; a maximum of at most %d elements is expected", table, maxTable))
		}
	default:
		s.immediate(known.imm)
	}
	if op == opCall || op == opCallIndirect {
		s.calls = append(s.calls, site{at: s.at, look: true})
	}
	if op == opMemoryGrow || op == opMisc && charged(index) {
		s.lengths = append(s.lengths, site{at: at, length: uint16(index), table: table})
	}
	s.blocks[len(s.blocks)-1].weight += weight
	s.regions[s.open[len(s.open)-1].region].weight += weight
	s.structure(op)
}

// sites returns where fuel is charged and checked, in order, apart from the
// charges for lengths.
func (s *scan) sites() []site {
	if !s.table {
		return s.regions
	}
	all := slices.Concat(s.blocks, s.calls)
	slices.SortFunc(all, func(a, b site) int { return a.at - b.at })
	return all
}

// charged reports whether an instruction in misc is charged by its length.
func charged(index uint32) bool {
	return index >= miscMemoryInit && index != 9 && index != 13 && index != miscTableSize
}

// structure notes which blocks begin and end with an instruction.
func (s *scan) structure(op byte) {
	top := s.open[len(s.open)-1]
	switch op {
	case opBlock, opIf:
		s.nest(control{region: top.region, inLoop: top.inLoop})
		if op == opIf {
			s.leader(false)
		}
	case opLoop:
		s.nest(control{region: len(s.regions), loop: true, inLoop: true})
		s.regions = append(s.regions, site{at: s.at, look: true})
		s.leader(true)
	case opEnd:
		if s.open = s.open[:len(s.open)-1]; len(s.open) > 0 {
			s.leader(false)
		}
	case opBrTable:
		s.table = s.table || top.inLoop
		s.leader(false)
	case opElse, opBr, opBrIf, opReturn, opUnreachable:
		s.leader(false)
	}
}

func (s *scan) nest(c control) {
	if len(s.open) >= maxNesting {
		s.fail(fmt.Errorf("blocks are nested deeper than %d", maxNesting))
		return
	}
	s.open = append(s.open, c)
}

// leader begins a new basic block at the next instruction.
func (s *scan) leader(look bool) {
	if last := &s.blocks[len(s.blocks)-1]; last.weight == 0 && !last.look {
		last.at, last.look = s.at, look
		return
	}
	s.blocks = append(s.blocks, site{at: s.at, look: look})
}

// immediate skips the bytes that follow an opcode.
func (r *reader) immediate(imm immediate) {
	switch imm {
	case immBlock:
		r.signed(33)
	case immIndex:
		r.u32()
	case immFunction:
		r.function()
	case immI32:
		r.signed(32)
	case immI64:
		r.signed(64)
	case immIndexByte:
		r.u32()
		r.byte()
	case immIndexes, immMemory:
		r.u32()
		r.u32()
	case immTable:
		n := r.count()
		if n > maxLabels {
			r.fail(fmt.Errorf("a br_table has %d labels, at most %d are expected", n, maxLabels))
		}
		for i := 0; i <= n && r.err == nil; i++ {
			r.u32()
		}
	case immTypes:
		r.take(r.count())
	case immByte, immRef:
		r.byte()
	case immBytes:
		r.take(2)
	case immF32:
		r.take(4)
	case immF64:
		r.take(8)
	case immMemoryByte:
		r.u32()
		r.u32()
		r.byte()
	case immBytes16:
		r.take(16)
	case immUnknown:
		r.fail(errors.New("an opcode is not supported"))
	}
}
