package filter

import (
	"sync/atomic"

	"github.com/edgecache/edgecache/internal/base/seeded"
)

// recent has fingerprints of requests whose results were not kept. A result is kept only when
// its request comes again, so values that clients make up take no memory.
//
// Each place has the last fingerprint that came to it, and one that lasts longer. Without the
// second, no request would be found again if more of them came in turn than there are places.
type recent struct {
	random seeded.Source
	places [1 << 15]struct{ last, lasting atomic.Uint32 }
}

// lastingFor is how many other fingerprints a lasting one outlives on average.
const lastingFor = 16

// again reports whether a request about a record has come before. If not, it notes the request.
func (r *recent) again(k key, e *entryFrame) bool {
	hash := k.mix(e.version)
	at, mark := &r.places[hash[0]%uint64(len(r.places))], uint32(hash[1])|1
	lasting := at.lasting.Load()
	if lasting == mark {
		at.lasting.Store(0)
		return true
	}
	if at.last.Swap(mark) == mark {
		return true
	}
	if lasting == 0 || r.random.Below(lastingFor) == 0 {
		at.lasting.Store(mark)
	}
	return false
}
