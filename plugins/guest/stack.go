package guest

import (
	"fmt"

	"github.com/tetratelabs/wazero/api"
	"github.com/tetratelabs/wazero/experimental"
)

// A module of Rust or C keeps its arrays in a stack at the beginning of its memory. That is not the
// call stack, which is wazero's and which maxStack bounds.
const (
	leastStack = 64 << 10
	mostStack  = 4 << 20

	// roomyMemory is the least limit of memory that spares more than leastStack. Whoever has set a
	// lower one has counted the pages, and a larger stack could take those that the plugin needs.
	roomyMemory = 16 << 20

	// redZone is how many bytes a function may use below the stack pointer without moving it.
	redZone = 128
)

// StackFor returns the bytes of stack to link a module with. manifest may be nil.
func StackFor(manifest *Manifest) int {
	if manifest == nil {
		return mostStack
	}
	if memory := int(manifest.Limits.MemoryPages) << 16; memory >= roomyMemory {
		return min(memory/8, mostStack)
	}
	return leastStack
}

// deepStack returns the end of that part of the stack which most calls never reach. It gets
// memory only when one does.
func (p *Program) deepStack() uint32 { return max(p.stack, leastStack) - leastStack }

// inWords returns wazero's reason for a trap, unless that is an overflow of the stack in the
// memory. The stack pointer has then run below the address 0.
func (i *Instance) inWords(reason string) string {
	size := i.Program.stack
	if size == 0 || reason != "out of bounds memory access" {
		return reason
	}
	if m, ok := i.Guest.(experimental.InternalModule); !ok || api.DecodeI32(m.Global(0).Get()) >= redZone {
		return reason
	}
	return fmt.Sprintf("stack overflow: its variables need more than its stack of %d KiB", size>>10)
}
