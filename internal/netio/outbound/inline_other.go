//go:build !unix

package outbound

import "errors"

// Without such a read, only a goroutine for each idle connection can notice bytes that nobody asked for.
const readsWithoutWaiting = false

func receive(uintptr, []byte) (int, error) { return 0, errors.ErrUnsupported }
func send(uintptr, []byte) (int, error)    { return 0, errors.ErrUnsupported }
