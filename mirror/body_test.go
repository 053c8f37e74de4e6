package mirror_test

import (
	"net/http"
	"testing"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/bodies"
)

func TestARecordThatRefersToItsBodyIsAMarkerForTheRelease(t *testing.T) {
	o := mirror.Options{Address: "http://127.0.0.1"}.WithDefaults()
	whole := o.NewRecord("a#", 203, http.Header{"Etag": {`"1"`}}, []byte("body"), 0)
	body := mirror.Body{ID: bodies.NewID(), Length: 4}
	rec := mirror.WithBody(whole, body)
	if h := o.Head(rec); h.Status != 203 || h.Body != body || h.ETag != `"1"` {
		t.Errorf("%+v", h)
	}
	why, _ := rec.Metadata.Get(":why")
	if _, hasStatus := rec.Metadata.Get(":status"); hasStatus || why != "size" {
		t.Error(rec.Metadata)
	}
	if back := mirror.WithDocument(rec, []byte("body")); back.ContentHash() != whole.ContentHash() {
		t.Errorf("%v, want %v", back.Metadata, whole.Metadata)
	}
	if h := o.Head(mirror.WithBody(whole, mirror.Body{ID: "../key"})); h.Status != 0 {
		t.Errorf("with a path as its id: %+v", h)
	}
}
