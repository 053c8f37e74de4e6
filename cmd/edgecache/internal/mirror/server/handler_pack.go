package server

import (
	"bytes"
	"compress/gzip"
	"net/http"
	"slices"
	"sync"
)

// leastPacked is the size from which gzip saves a packet.
const leastPacked = 1400

// worthPacking reports whether a handler's own body goes out with gzip. It does if the origin packs its
// own, so that the client gets no more bytes than without the handler.
func worthPacking(body []byte, h http.Header, inputs []*input) bool {
	plain := h["Content-Encoding"] == nil && h["Content-Range"] == nil
	return plain && len(body) >= leastPacked && slices.ContainsFunc(inputs, func(in *input) bool { return in.Body.Gzip })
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
