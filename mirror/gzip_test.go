package mirror_test

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"testing"

	"github.com/edgecache/edgecache/mirror"
)

func TestGzipIsFoundCutWhereverItEnds(t *testing.T) {
	var packed bytes.Buffer
	z := gzip.NewWriter(&packed)
	z.Name = "page.html"
	for i := range 200 {
		if fmt.Fprintf(z, "<li>item %d</li>\n", i*i); i%50 == 0 {
			z.Flush()
		}
	}
	z.Close()
	upTo := func(n int) *io.SectionReader {
		return io.NewSectionReader(bytes.NewReader(packed.Bytes()), 0, int64(n))
	}
	for n := 2; n < packed.Len(); n++ {
		if !mirror.IsCutGzip(upTo(n)) {
			t.Errorf("%d of %d bytes pass", n, packed.Len())
		}
	}
	if whole := upTo(packed.Len()); !mirror.SeemsWholeGzip(whole) || mirror.IsCutGzip(whole) {
		t.Error("the whole body fails")
	}
}
