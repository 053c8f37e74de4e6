package core

import (
	"slices"
	"sync"
)

const pageSize = 4 << 10

type page [pageSize]byte

var pages = sync.Pool{New: func() any { return new(page) }}

// An inbox holds the bytes of an upload until the port reads them. Unlike a buffer, it shrinks
// again, so the connection's window bounds the memory of all its streams.
type inbox struct {
	pages []*page
	start int // in the first page
	size  int
}

func (in *inbox) write(b []byte) {
	for len(b) > 0 {
		end := in.start + in.size
		if end == len(in.pages)*pageSize {
			in.pages = append(in.pages, pages.Get().(*page))
		}
		n := copy(in.pages[end/pageSize][end%pageSize:], b)
		b, in.size = b[n:], in.size+n
	}
}

func (in *inbox) read(b []byte) (total int) {
	for b = b[:min(len(b), in.size)]; total < len(b); {
		n := copy(b[total:], in.pages[0][in.start:])
		total, in.start, in.size = total+n, in.start+n, in.size-n
		if in.start == pageSize || in.size == 0 {
			pages.Put(in.pages[0])
			in.pages, in.start = slices.Delete(in.pages, 0, 1), 0
		}
	}
	return total
}
