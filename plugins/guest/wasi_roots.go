package guest

import (
	"bytes"
	"encoding/binary"
)

// A guest can open one file, which has the certificate authorities of its registry. A library that
// does TLS itself looks for them in a file, and only when it needs them.
const (
	rootsPath = "edgecache/roots.pem" // WASI leaves out the leading slash
	rootsFile = 15                    // its descriptor, below those of sockets
)

func wasiOpen(i *Instance, stack []uint64) {
	named := uint32(stack[3]) == uint32(len(rootsPath)) && string(i.Bytes(stack[2], stack[3])) == rootsPath
	if !named || i.Roots == nil {
		stack[0] = wasiBadFile
		return
	}
	i.roots = bytes.NewReader(i.Roots())
	binary.LittleEndian.PutUint32(i.Bytes(stack[8], 4), rootsFile)
	stack[0] = 0
}

// ofRoots returns a WASI function whose first argument must be the open file of authorities.
func ofRoots(call func(*Instance, []uint64)) HostCall {
	return func(i *Instance, stack []uint64) {
		if int32(stack[0]) != rootsFile || i.roots == nil {
			stack[0] = wasiBadFile
			return
		}
		call(i, stack)
		stack[0] = 0
	}
}

func rootsRead(i *Instance, stack []uint64) {
	n, _ := i.roots.Read(i.vector(stack[1], stack[2])) // 0 bytes mean the end
	i.Charge(n)
	binary.LittleEndian.PutUint32(i.Bytes(stack[3], 4), uint32(n))
}

func rootsClose(i *Instance, _ []uint64) { i.roots = nil }
