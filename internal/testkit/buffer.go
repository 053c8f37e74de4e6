package testkit

import (
	"bytes"
	"sync"
)

// A Buffer is a buffer that can be read while somebody writes to it.
type Buffer struct {
	mu sync.Mutex // protects b
	b  bytes.Buffer
}

func (l *Buffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(p)
}

func (l *Buffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}
