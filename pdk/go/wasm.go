//go:build wasip1

package edgecache

import (
	"runtime"
	"unsafe"
)

//go:wasmimport edgecache_v1 log
func importLog(level int32, text unsafe.Pointer, length uint32)

//go:wasmimport edgecache_v1 error_set
func importErrorSet(text unsafe.Pointer, length uint32)

//go:wasmimport edgecache_v1 config_get
func importConfigGet(key unsafe.Pointer, keyLength uint32, buffer unsafe.Pointer, capacity uint32) int32

//go:wasmimport edgecache_v1 weight_set
func importWeightSet(position, hundredths uint32)

//go:wasmimport edgecache_v1 priority_set
func importPrioritySet(position, priority uint32)

func hostWeight(i int, hundredths uint32) { importWeightSet(uint32(i), hundredths) }

func hostPriority(i int, priority uint16) { importPrioritySet(uint32(i), uint32(priority)) }

func pointer(s string) unsafe.Pointer { return unsafe.Pointer(unsafe.StringData(s)) }

func hostLog(level Level, text string) { importLog(int32(level), pointer(text), uint32(len(text))) }

func hostError(text string) { importErrorSet(pointer(text), uint32(len(text))) }

func hostConfig(key string, buffer []byte) int {
	return int(importConfigGet(pointer(key), uint32(len(key)), unsafe.Pointer(unsafe.SliceData(buffer)), uint32(len(buffer))))
}

//go:wasmexport edgecache_abi_v1
func exportMarker() {}

//go:wasmexport ec_abi
func exportABI() int32 { return 1 << 16 }

//go:wasmexport ec_init
func exportInit() int32 { return start() }

//go:wasmexport ec_arena
func exportArena(least uint32) uint32 {
	if least > inSize+outSize {
		return 0
	}
	return uint32(uintptr(unsafe.Pointer(arena())))
}

// room is where the host writes documents, and records that are too large for
// the arena.
var room []byte

//go:wasmexport ec_room
func exportRoom(least uint32) uint32 {
	room, spare = make([]byte, least), make([]byte, least)
	return roomAddress()
}

func roomAddress() uint32 { return uint32(uintptr(unsafe.Pointer(unsafe.SliceData(room)))) }

// newCall returns the call whose frame the host has just written. The frame does not say
// where a record in the room ends, so all the rest of the room counts as its texts.
func newCall(length uint32) *Call {
	c := arena()
	if c.instances >= inSize {
		return c.begin(roomAddress() + uint32(len(room)) - uint32(uintptr(unsafe.Pointer(c))))
	}
	return c.begin(length)
}

//go:wasmexport ec_filter
func exportFilter(length uint32) uint64 { return uint64(decides(newCall(length))) }

//go:wasmexport ec_rewrite
func exportRewrite(length uint32) uint64 { return uint64(rewrite(newCall(length))) }

// exportIdle collects the garbage that start has left. Nothing else would do
// that, because no other goroutine runs between calls.
//
//go:wasmexport ec_idle
func exportIdle() int32 {
	runtime.GC()
	return 0
}
