package guest

import (
	"encoding/binary"
	"errors"
	"io"

	"github.com/edgecache/edgecache/plugins/internal/descriptor"
)

// WriteFuel is what a write to a socket costs besides its bytes: a system call takes
// about as long as that many instructions.
const WriteFuel = 10_000

// ofSocket returns a WASI function whose first argument is a descriptor. If the
// instance has no such descriptor open, otherwise is called.
func ofSocket(call func(*Instance, *descriptor.Descriptor, []uint64) (errno uint64), otherwise HostCall) HostCall {
	return func(i *Instance, stack []uint64) {
		if d := i.Descriptors.Get(int32(stack[0])); d != nil {
			stack[0] = call(i, d, stack)
		} else {
			otherwise(i, stack)
		}
	}
}

// vector returns the first buffer of a list of them that is not empty. A short read or
// write is allowed, so one is enough.
func (i *Instance) vector(at, count uint64) []byte {
	for n := range uint64(uint32(count)) {
		v := i.Bytes(at+8*n, 8)
		if length := binary.LittleEndian.Uint32(v[4:]); length > 0 {
			return i.Buffer(uint64(binary.LittleEndian.Uint32(v)), uint64(length))
		}
	}
	return nil
}

func socketRead(i *Instance, d *descriptor.Descriptor, stack []uint64) uint64 {
	n, err := d.Read(i.vector(stack[1], stack[2]))
	i.Charge(n)
	switch {
	case errors.Is(err, descriptor.ErrAgain):
		return wasiAgain
	case err != nil && err != io.EOF: // an end that is wrapped in another error has cut something off
		return wasiReset
	}
	binary.LittleEndian.PutUint32(i.Bytes(stack[3], 4), uint32(n))
	return 0
}

func socketWrite(i *Instance, d *descriptor.Descriptor, stack []uint64) uint64 {
	b := i.vector(stack[1], stack[2])
	i.Charge(WriteFuel + len(b))
	if i.budget.ctx == nil || d.Write(i.budget.ctx, b) != nil { // without a deadline, nothing would end the write
		return wasiBrokenPipe
	}
	binary.LittleEndian.PutUint32(i.Bytes(stack[3], 4), uint32(len(b)))
	return 0
}

func socketClose(i *Instance, _ *descriptor.Descriptor, stack []uint64) uint64 {
	i.Descriptors.Close(int32(stack[0]))
	return 0
}

func socketStat(i *Instance, _ *descriptor.Descriptor, stack []uint64) uint64 {
	const streamSocket, nonBlocking, readWritePoll = 6, 4, 1<<1 | 1<<6 | 1<<27
	b := i.Bytes(stack[1], 24)
	clear(b)
	b[0], b[2] = streamSocket, nonBlocking
	binary.LittleEndian.PutUint64(b[8:], readWritePoll)
	return 0
}

// socketFlags changes nothing: a read never blocks.
func socketFlags(*Instance, *descriptor.Descriptor, []uint64) uint64 { return 0 }

// socketShutdown can only end the direction in which the guest writes.
func socketShutdown(_ *Instance, d *descriptor.Descriptor, stack []uint64) uint64 {
	const writing = 2
	if s, ok := d.Stream().(interface{ CloseWrite() error }); ok && stack[1]&writing != 0 && s.CloseWrite() != nil {
		return wasiBrokenPipe
	}
	return 0
}
