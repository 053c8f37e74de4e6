package server

import (
	"bytes"
	"compress/gzip"
	"io"
	"slices"
	"sync"

	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/registry"
)

// minPacked is the size from which gzip saves a packet.
const minPacked = 1400

// worthPacking reports whether a handler's own body goes out with gzip. It does if the origin packs its
// own, so that the client gets no more bytes than without the handler.
// own is nil unless the body is whole. A stream of events would hold a packer's megabyte for hours.
func worthPacking(made *web.Result, own *registry.Record, inputs []*input) bool {
	plain := made.Header["Content-Encoding"] == nil && made.Header["Content-Range"] == nil
	long := own != nil && len(own.Document) >= minPacked || made.Body.Flows && !isEventStream(made.Header)
	return plain && long && slices.ContainsFunc(inputs, func(in *input) bool { return in.Body.Gzip })
}

var packers = sync.Pool{New: func() any {
	w, _ := gzip.NewWriterLevel(nil, gzip.BestSpeed) // the level is valid
	return w
}}

func pack(body []byte) []byte {
	var packed bytes.Buffer
	w := packers.Get().(*gzip.Writer)
	defer packers.Put(w)
	w.Reset(&packed)
	_, _ = w.Write(body) // a buffer does not fail
	_ = w.Close()
	w.Reset(nil)
	return bytes.Clone(packed.Bytes())
}

// A packedFlow packs a body while it is read, and holds no piece back.
type packedFlow struct {
	plain  io.Reader
	packer *gzip.Writer
	packed bytes.Buffer
	err    error // of plain
}

func packFlow(plain io.Reader) io.Reader {
	f := &packedFlow{plain: plain}
	f.packer, _ = gzip.NewWriterLevel(&f.packed, gzip.BestSpeed) // the level is valid
	return f
}

func (f *packedFlow) Read(to []byte) (n int, _ error) {
	if f.packed.Len() == 0 && f.err == nil {
		n, f.err = f.plain.Read(to)
		_, _ = f.packer.Write(to[:n]) // a buffer does not fail
		if f.err == io.EOF {
			_ = f.packer.Close()
		} else {
			_ = f.packer.Flush()
		}
	}
	if f.packed.Len() == 0 {
		return 0, f.err
	}
	return f.packed.Read(to)
}
