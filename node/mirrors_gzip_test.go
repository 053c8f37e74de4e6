package node

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// packedPages returns a packed page, and a beginning of one that seems whole.
func packedPages() (good, cut []byte) {
	var packed bytes.Buffer
	z, _ := gzip.NewWriterLevel(&packed, gzip.NoCompression)
	io.WriteString(z, strings.Repeat("good", 100))
	z.Close()
	return packed.Bytes(), binary.LittleEndian.AppendUint32(bytes.Clone(packed.Bytes()[:200]), 800)
}

func TestCutGzipReplacesNoBodyOnMembersOrLeaves(t *testing.T) {
	t.Parallel()
	good, cut := packedPages()
	var sent sync.Map
	origin := testkit.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/ready" {
			io.WriteString(w, "ready")
			return
		}
		w.Header().Set("Content-Encoding", "gzip")
		w.Header().Set("Cache-Control", "max-age=0")
		if _, again := sent.LoadOrStore(r.URL.Path, true); again {
			w.Write(cut)
		} else {
			w.Write(good)
		}
	}))
	f := openMirroredFleet(t, fmt.Sprintf("address: %q", origin.URL))
	page := "200 " + strings.Repeat("good", 100)
	for _, n := range f.all() {
		for range 2 {
			n.mustAnswer(t, page, "GET /"+n.options.Name)
		}
	}
}
