//go:build !unix

package guest

func reserve(uint64) (b []byte, ok bool) { return nil, false }

func commit([]byte) bool { return false }

func release([]byte) {}
