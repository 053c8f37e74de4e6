package fuel

// These are the opcodes that the rewriter reads or writes.
const (
	opUnreachable  = 0x00
	opBlock        = 0x02
	opLoop         = 0x03
	opIf           = 0x04
	opElse         = 0x05
	opEnd          = 0x0b
	opBr           = 0x0c
	opBrIf         = 0x0d
	opBrTable      = 0x0e
	opReturn       = 0x0f
	opCall         = 0x10
	opCallIndirect = 0x11
	opDrop         = 0x1a
	opSelect       = 0x1b
	opLocalGet     = 0x20
	opLocalTee     = 0x22
	opGlobalGet    = 0x23
	opGlobalSet    = 0x24
	opMemorySize   = 0x3f
	opMemoryGrow   = 0x40
	opI32Const     = 0x41
	opI32LtU       = 0x49
	opI32GeS       = 0x4e
	opI32Add       = 0x6a
	opI32Sub       = 0x6b
	opI32ShrU      = 0x76
	opRefFunc      = 0xd2
	opMisc         = 0xfc // an instruction in misc follows
	opVector       = 0xfd // an instruction in vector follows

	miscMemoryInit = 8
	miscMemoryCopy = 10
	miscMemoryFill = 11
	miscTableInit  = 12
	miscTableCopy  = 14
	miscTableGrow  = 15
	miscTableSize  = 16
	miscTableFill  = 17

	emptyBlock   = 0x40
	valueI32     = 0x7f
	typeFunction = 0x60
)

// An immediate says what follows an opcode.
type immediate uint8

const (
	immUnknown immediate = iota
	immNone
	immBlock // block type
	immIndex
	immFunction // the number of a function
	immIndexes  // two indexes
	immTable    // the labels of br_table
	immTypes    // the types of select
	immMemory   // alignment and offset
	immByte
	immBytes // two bytes
	immI32
	immI64
	immF32
	immF64
	immRef // a heap type
	immIndexByte
	immMemoryByte
	immBytes16
)

// An instruction says what follows an opcode, and what the instruction costs.
// The costs come from measurements. Reading memory may miss the processor's
// cache, for example, and a division takes as long as many additions.
type instruction struct {
	imm    immediate
	weight uint16
}

const (
	weightAccess = 3
	weightCall   = 8
	weightDivide = 8
	weightTable  = 3
	weightMove   = 8   // moving memory or a table, without the cost of the length
	weightVector = 2   // most operations on vectors
	weightHost   = 100 // a call that leaves the module
	weightEntry  = 16  // entering a function, without the cost of its locals
	localsShare  = 4   // so many locals cost one unit at the start of a function
)

// weightGrow is the cost of memory.grow, however many pages it adds. An allocator
// grows the memory for many calls to come, so the one call in which that happens must
// not pay for the pages. They are bounded without fuel, because a memory has a limit
// and never shrinks. It is charged like a length, only when the instruction runs.
const weightGrow = 1024

// Moving memory or a table also costs fuel for its length. Each item, which is
// a byte or an element, costs 1 >> shift.
const (
	memoryShift = 5 // 32 bytes a unit
	tableShift  = 2
)

var instructions = func() (t [256]instruction) {
	set := func(from, to int, imm immediate, weight uint16) {
		for op := from; op <= to; op++ {
			t[op] = instruction{imm, weight}
		}
	}
	set(0x00, 0x01, immNone, 0) // unreachable, nop
	set(opBlock, opIf, immBlock, 0)
	t[opIf].weight = 1
	set(opElse, opElse, immNone, 0)
	set(opEnd, opEnd, immNone, 0)
	set(opBr, opBrIf, immIndex, 1)
	set(opBrTable, opBrTable, immTable, 2)
	set(opReturn, opReturn, immNone, 1)
	set(opCall, opCall, immFunction, weightCall)
	set(opCallIndirect, opCallIndirect, immIndexes, weightCall)
	set(0x1a, 0x1b, immNone, 1) // drop, select
	set(0x1c, 0x1c, immTypes, 1)
	set(0x20, 0x24, immIndex, 1)           // local, global
	set(0x25, 0x26, immIndex, weightTable) // table.get, table.set
	set(0x28, 0x3e, immMemory, weightAccess)
	set(opMemorySize, opMemorySize, immByte, 1)
	set(opMemoryGrow, opMemoryGrow, immByte, weightMove)
	t[0x41], t[0x42] = instruction{immI32, 1}, instruction{immI64, 1}
	t[0x43], t[0x44] = instruction{immF32, 1}, instruction{immF64, 1}
	set(0x45, 0xc4, immNone, 1)
	set(0x6d, 0x70, immNone, weightDivide) // i32.div, rem
	set(0x7f, 0x82, immNone, weightDivide) // i64.div, rem
	for _, op := range [...]int{0x91, 0x95, 0x9f, 0xa3} {
		set(op, op, immNone, weightDivide) // f32 and f64 sqrt, div
	}
	t[0xd0], t[0xd1], t[opRefFunc] = instruction{immRef, 1}, instruction{immNone, 1}, instruction{immFunction, 1}
	return t
}()

// misc has the instructions that follow opMisc.
var misc = func() (t [18]instruction) {
	for op := range 8 { // saturating conversions
		t[op] = instruction{immNone, 1}
	}
	t[miscMemoryInit] = instruction{immIndexByte, weightMove}
	t[9] = instruction{immIndex, 1} // data.drop
	t[miscMemoryCopy] = instruction{immBytes, weightMove}
	t[miscMemoryFill] = instruction{immByte, weightMove}
	t[miscTableInit] = instruction{immIndexes, weightMove}
	t[13] = instruction{immIndex, 1} // elem.drop
	t[miscTableCopy] = instruction{immIndexes, weightMove}
	t[miscTableGrow] = instruction{immIndex, weightMove}
	t[miscTableSize] = instruction{immIndex, 1}
	t[miscTableFill] = instruction{immIndex, weightMove}
	return t
}()

// vector has the instructions that follow opVector. Some of its numbers stand
// for no instruction. wazero refuses those when it validates the module.
var vector = func() (t [256]instruction) {
	set := func(from, to int, imm immediate, weight uint16) {
		for op := from; op <= to; op++ {
			t[op] = instruction{imm, weight}
		}
	}
	set(0, 255, immNone, weightVector)
	set(0, 11, immMemory, weightAccess)
	set(12, 13, immBytes16, weightVector)    // v128.const, i8x16.shuffle
	set(21, 34, immByte, weightVector)       // extract and replace lane
	set(84, 91, immMemoryByte, weightAccess) // load and store lane
	set(92, 93, immMemory, weightAccess)     // load32_zero, load64_zero
	for _, op := range [...]int{227, 231, 239, 243} {
		set(op, op, immNone, 2*weightDivide) // f32x4 and f64x2 sqrt, div
	}
	return t
}()
