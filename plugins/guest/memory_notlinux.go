//go:build !linux

package guest

func keepSparse([]byte) {}
