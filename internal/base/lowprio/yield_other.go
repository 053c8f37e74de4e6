//go:build !linux

package lowprio

import "runtime"

// A yielder lets only those goroutines go first here that are runnable already.
type yielder struct{}

func newYielder() *yielder { return nil }

func (*yielder) yield() { runtime.Gosched() }

func (*yielder) close() {}
