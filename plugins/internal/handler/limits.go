package handler

import (
	"time"

	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/plugins/guest"
)

const (
	// bodyPart is the part of its memory that a whole body may take. A script that edits JSON has the
	// bytes, the text, the objects, the new text and its bytes there.
	bodyPart = 8

	// workPerByte is the time of work that a request earns by reading. It is enough to build the DOM of a page in a script.
	workPerByte = 8 * time.Microsecond
	// bytesPerSecond is the memory for which a request may earn a second.
	bytesPerSecond = 8 << 20
)

// limits bound one request. They all follow from the memory that the module may have.
type limits struct {
	body int           // bytes of a whole body that the guest reads or makes
	held int64         // bytes of all bodies that the host holds for it
	work time.Duration // with all that it has earned
}

func limitsOf(m *guest.Module) limits {
	memory := int64(m.Manifest.Limits.MemoryPages) << 16
	return limits{
		body: int(max(memory/bodyPart, web.MostBytes)),
		held: max(memory/2, 8*web.MostBytes),
		work: time.Duration(memory/bytesPerSecond) * time.Second,
	}
}

// give copies bytes of a body into a buffer of the guest, which pays for the copy, and earns time to work on them.
func (r *request) give(body []byte, at, capacity uint64) int {
	n := copy(r.instance.Buffer(at, capacity), body)
	r.instance.Charge(n)
	r.instance.Grant(time.Duration(n)*workPerByte, r.handler.limits.work)
	return n
}
