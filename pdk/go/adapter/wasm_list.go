//go:build wasip1 && !nolist

package edgecache

//go:wasmexport ec_list
func exportList() int32 { return doList() }
