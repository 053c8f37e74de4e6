//go:build wasip1

package handler

import "unsafe"

//go:wasmimport edgecache_v1 log
func importLog(level int32, text unsafe.Pointer, length uint32)

//go:wasmimport edgecache_v1 error_set
func importErrorSet(text unsafe.Pointer, length uint32)

//go:wasmimport edgecache_v1 error_get
func importErrorGet(buffer unsafe.Pointer, capacity uint32) int32

//go:wasmimport edgecache_v1 config_get
func importConfigGet(key unsafe.Pointer, keyLength uint32, buffer unsafe.Pointer, capacity uint32) int32

//go:wasmimport edgecache_v1 fuel_left
func importFuelLeft() int32

//go:wasmimport edgecache_v1 input_get
func importInputGet(slot int32, buffer unsafe.Pointer, capacity uint32) int32

//go:wasmimport edgecache_v1 http_send
func importSend(head unsafe.Pointer, headLength uint32, body unsafe.Pointer, bodyLength uint32, timeout int32) int64

//go:wasmimport edgecache_v1 http_respond
func importRespond(head unsafe.Pointer, headLength uint32, body unsafe.Pointer, bodyLength uint32, flags int32) int32

//go:wasmimport edgecache_v1 http_status
func importStatus(handle int64) int32

//go:wasmimport edgecache_v1 http_header
func importHeader(handle int64, name unsafe.Pointer, nameLength uint32, buffer unsafe.Pointer, capacity uint32) int32

//go:wasmimport edgecache_v1 http_read
func importRead(handle int64, buffer unsafe.Pointer, capacity uint32) int32

//go:wasmimport edgecache_v1 http_close
func importClose(handle int64) int32

func ofText(s string) unsafe.Pointer { return unsafe.Pointer(unsafe.StringData(s)) }

func ofBytes(b []byte) unsafe.Pointer { return unsafe.Pointer(unsafe.SliceData(b)) }

func hostLog(level Level, text string) { importLog(int32(level), ofText(text), uint32(len(text))) }

func hostError(text string) { importErrorSet(ofText(text), uint32(len(text))) }

func hostReason(buffer []byte) int { return int(importErrorGet(ofBytes(buffer), uint32(len(buffer)))) }

func hostConfig(pointer string, buffer []byte) int {
	return int(importConfigGet(ofText(pointer), uint32(len(pointer)), ofBytes(buffer), uint32(len(buffer))))
}

func hostInput(slot int32, buffer []byte) int {
	return int(importInputGet(slot, ofBytes(buffer), uint32(len(buffer))))
}

func hostSend(head string, made []byte, timeout int32) int64 {
	return importSend(ofText(head), uint32(len(head)), ofBytes(made), uint32(len(made)), timeout)
}

func hostRespond(head string, made []byte, flags int32) int {
	return int(importRespond(ofText(head), uint32(len(head)), ofBytes(made), uint32(len(made)), flags))
}

func hostStatus(handle int64) int { return int(importStatus(handle)) }

func hostHeaders(handle int64, buffer []byte) int {
	return int(importHeader(handle, nil, 0, ofBytes(buffer), uint32(len(buffer))))
}

func hostRead(handle int64, buffer []byte) int {
	return int(importRead(handle, ofBytes(buffer), uint32(len(buffer))))
}

func hostClose(handle int64) { importClose(handle) }

//go:wasmexport edgecache_abi_v1
func exportMarker() {}

//go:wasmexport ec_abi
func exportABI() int32 { return 1<<16 | 5 }

// exportInit calls fuel_left, because the host gives fuel in slices only to
// modules that import this function.
//
//go:wasmexport ec_init
func exportInit() int32 {
	importFuelLeft()
	return doStart()
}

//go:wasmexport ec_handle
func exportHandle() int32 { return doHandle() }
