package headers_test

import (
	"testing"

	"github.com/edgecache/edgecache/internal/netio/headers"
)

// Most clients ask for gzip, so each hit looks at this header.
func TestLookingForGzipAllocatesNothing(t *testing.T) {
	for _, accept := range []string{"gzip", "gzip, deflate, br", "br"} {
		value := []byte(accept)
		if n := testing.AllocsPerRun(1000, func() { headers.AcceptsGzip(value) }); n != 0 {
			t.Errorf("%s: %v allocations, want 0", accept, n)
		}
	}
}
