package edgecache

import "unsafe"

// SetWeight gives the instance with number i another weight, in hundredths: 100 is
// normal, and 0 takes no traffic. It counts with the verdict that decide returns. The
// manifest's may must have reorder, and for 0 also drop. A filter that calls SetWeight
// or SetPriority needs ABI 1.7.
func (c *Call) SetWeight(i int, hundredths uint32) {
	c.At(i) // it panics if there is none
	hostWeight(i, hundredths)
}

// SetPriority gives the instance with number i another priority, as SetWeight does
// for the weight. Clients use the lowest first, and the others as standbys.
func (c *Call) SetPriority(i int, priority uint16) {
	c.At(i)
	hostPriority(i, priority)
}

// priorityOff is where an instance has its priority, if the manifest asks for that.
const priorityOff = unsafe.Sizeof(Instance{}) + unsafe.Sizeof(more{})

// Priority returns the instance's priority. The manifest must have "priority" in
// needs.instance.
func (in *Instance) Priority() uint16 {
	if uintptr(arena().stride) <= priorityOff {
		return 0
	}
	return *(*uint16)(unsafe.Add(unsafe.Pointer(in), priorityOff))
}
