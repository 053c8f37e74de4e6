package mirror_test

import (
	"net/http"
	"testing"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/bodies"
	"github.com/edgecache/edgecache/registry"
)

func TestARecordWithASelectionIsAMarkerForEarlierReleases(t *testing.T) {
	o, request, response := options(nil), headers("User-Agent", "a"), http.Header{"Vary": {"user-agent"}}
	mirror.MarkSelection(response, mirror.SelectionOf(o.Unkeyed(response), request))
	inline := o.NewRecord("a#", 200, response, []byte("a"), 0)
	filed := mirror.WithBody(inline, mirror.Body{ID: bodies.NewID(), Length: 1})
	for _, rec := range []*registry.Record{inline, filed, mirror.WithDocument(filed, []byte("a"))} {
		_, hasStatus := rec.Metadata.Get(":status")
		if _, hasBody := rec.Metadata.Get(":body"); hasStatus || hasBody || mirror.Why(rec) == "" {
			t.Errorf("it looks like a response to all clients: %v", rec.Metadata)
		}
		if h := o.Head(rec); h.Status != 200 || !h.Selected(request) || h.Selected(nil) || (h.Body.ID != "") != (rec == filed) {
			t.Errorf("%v is read as %+v", rec.Metadata, h)
		}
	}
}
