package guest

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tetratelabs/wazero/experimental"

	"github.com/edgecache/edgecache/internal/base/retry"
)

const (
	// OwnMemory is how many bytes each instance may have, whatever the others do.
	OwnMemory = 16 << 20

	sharedMemory = 256 << 20 // bytes that the instances of a program may have together beyond that
	memoryPoll   = 5 * time.Millisecond

	// MostWait is how long a call without a deadline waits for an instance, or for memory.
	MostWait = 10 * time.Second
)

var errNoMemory = Fail("busy", errors.New("its other instances have all the memory that they may have together"))

// memories bound the memory of all instances of a program. An instance that would
// exceed the bound waits. One at a time may exceed it, or all could wait for each other.
type memories struct {
	mu     sync.Mutex // protects the field below, and is held while beyond changes
	shared uint64     // bytes in use
	beyond atomic.Pointer[memory]
}

// resize gives a memory a number of the shared bytes, and reports whether that was possible.
func (ms *memories) resize(m *memory, shared uint64) bool {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	sum := ms.shared - m.shared + shared
	switch beyond := ms.beyond.Load(); {
	case sum <= sharedMemory, shared == 0 && beyond == m:
		ms.beyond.Store(nil)
	case shared <= m.shared:
	case beyond != nil && beyond != m:
		return false
	default:
		ms.beyond.Store(m)
	}
	ms.shared, m.shared = sum, shared
	return true
}

// A memory is the linear memory of an instance. Where the system allows it, its
// addresses are reserved outside Go's heap. Then it grows without a copy, and goes back
// to the system as soon as the instance is closed.
type memory struct {
	of       *Instance
	bytes    []byte
	reserved bool   // bytes has the capacity for the greatest size, and must be released
	shared   uint64 // its part of memories.shared
}

// Allocate implements [experimental.MemoryAllocator].
func (m *memory) Allocate(_, most uint64) experimental.LinearMemory {
	m.bytes, m.reserved = reserve(most)
	if m.reserved {
		keepSparse(m.bytes[:min(int(m.of.Program.deepStack()), cap(m.bytes))])
	}
	return m
}

// Reallocate implements [experimental.LinearMemory].
func (m *memory) Reallocate(size uint64) []byte {
	// During instantiation nothing would recover a panic, so Start claims the first size.
	starts := m.of.Guest == nil
	if !starts {
		if err := m.claim(size); err != nil {
			panic(err)
		}
	}
	if m.reserved && !commit(m.bytes[len(m.bytes):size]) {
		if !starts {
			return nil
		}
		m.Free()
	}
	if m.reserved {
		m.bytes = m.bytes[:size]
	} else {
		m.bytes = append(m.bytes, make([]byte, size-uint64(len(m.bytes)))...)
	}
	return m.bytes[:size:size]
}

// claim waits until the memory may have a size.
func (m *memory) claim(size uint64) error {
	all, deadline := &m.of.Program.memories, m.of.budget.ctx
	for waited := time.Duration(0); size > OwnMemory && !all.resize(m, size-OwnMemory); waited += memoryPoll {
		if deadline == nil && waited > MostWait || retry.Sleep(cmp.Or(deadline, context.Background()), memoryPoll) != nil {
			return errNoMemory
		}
	}
	return nil
}

// Free implements [experimental.LinearMemory].
func (m *memory) Free() {
	if m.reserved {
		release(m.bytes[:cap(m.bytes)])
	}
	m.bytes, m.reserved = nil, false
	m.of.Program.memories.resize(m, 0)
}

// Exceeds reports whether other instances of the program cannot grow until this one is
// closed. Then the caller should close it after its call.
func (i *Instance) Exceeds() bool { return i.Program.memories.beyond.Load() == &i.memory }

// Bloated reports whether the instance has grown so much that it should not be kept
// for calls that may never come.
func (i *Instance) Bloated() bool { return i.Guest.Memory().Size() > i.First+OwnMemory }
