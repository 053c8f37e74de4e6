package face_test

import (
	"testing"

	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/registry"
)

func TestTheCompressedFormOfAKeptBodyIsCharged(t *testing.T) {
	b, rec := registry.NewBudget(func() {}), new(registry.Record)
	b.Hold(rec)
	body := rec.Derive(new(registry.Owner), face.Body{Gzip: new(face.Gzip)}).(face.Body)
	before := b.Bytes()
	for range 2 {
		body.Gzip.Of(body.Bytes, func([]byte) []byte { return make([]byte, 1000) })
	}
	if grown := b.Bytes() - before; grown != 1000 {
		t.Errorf("%d more bytes are charged for 1000", grown)
	}
}
