//go:build wasip1 && !nopoll

package edgecache

//go:wasmexport ec_poll
func exportPoll() int32 { return doPoll() }
