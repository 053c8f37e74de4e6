package mirror_test

import (
	"net/http"
	"testing"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/variant"
)

func TestACopyForAnotherAcceptFitsUnlessAVersionWasChosen(t *testing.T) {
	const v1, v2, json = "application/vnd.a.v1+json", "application/vnd.a.v2+json", "application/json"
	const layer = "application/vnd.oci.image.layer.v1.tar+gzip"
	for _, row := range []struct {
		target, madeFor, sent, asks string
		fits                        bool
	}{
		{"/a", v1 + ", text/html; q=0.01", v1, v1 + ", text/html;q=0.2", true},
		{"/a", "", "application/octet-stream", layer + ", */*", true},
		{"/blobs/sha256:1", layer + ", */*", layer, "", true},
		{"/blobs/sha256:1", "", "application/octet-stream", "application/vnd.docker.image.rootfs.diff.tar.gzip, */*", true},
		{"/a", json, json + "; charset=utf-8", "*/*", true},
		{"/a", "text/html,*/*;q=0.8,application/signed-exchange;v=b3;q=0.7", json, "Application/JSON", true},
		{"/a", json, json, v1 + ", " + json + ";q=0.8", true},
		{"/a", json, json, "text/*", false},
		{"/a", json, json, json + ";q=0, */*", false},
		{"/a", v1, v1, v2, false},
		{"/a", v1, v1, v2 + ", */*", false},
		{"/a", v2, v2, "*/*", false},
		{"/a", v1, json, json, false},
		{"/a", v1, json, v2 + ", " + json, false},
		{"/a", "application/vnd.a.raw", "text/plain", "*/*", false},
		{"/a", json, json, v2 + ", */*", false},
		{"/a", json + ";version=1", json, json + ";version=2", false},
		{"/a", json + ";version=2", json + ";version=2", json, false},
		{"/a", json, json, json + ";version=2", false},
	} {
		o, h := options(nil), headers("Accept", row.asks)
		name := string(o.AppendName(nil, row.target, h))
		ctx, _ := o.NewTicket(t.Context(), name, h)
		rec := o.NewRecord(string(o.AppendName(nil, row.target, headers("Accept", row.madeFor))), 200, http.Header{"Content-Type": {row.sent}}, nil, 0)
		if fit := mirror.Negotiate(ctx, name, nil).Fit(rec); (fit > variant.FitNone) != row.fits {
			t.Errorf("%+v: fit %d", row, fit)
		}
	}
}

func TestARedirectForAnotherAcceptFitsUnlessAVersionWasChosen(t *testing.T) {
	const v1, v2 = "application/vnd.a.v1+json", "application/vnd.a.v2+json"
	for _, row := range []struct {
		target, madeFor, asks string
		fits                  bool
	}{
		{"/a", "text/html,application/signed-exchange;v=b3;q=0.7", "*/*", true},
		{"/a", v1 + ", text/html;q=0.01", v1 + ", text/html;q=0.2", true},
		{"/v2/app/manifests/1", v1, v2, true},
		{"/a", v1, v2, false},
		{"/a", v1, "*/*", false},
		{"/a", v1 + ", " + v2, v2, false},
		{"/a", "", "application/json;version=2", false},
	} {
		o, h := options(nil), headers("Accept", row.asks)
		name := string(o.AppendName(nil, row.target, h))
		ctx, _ := o.NewTicket(t.Context(), name, h)
		rec := o.NewRecord(string(o.AppendName(nil, row.target, headers("Accept", row.madeFor))), 307, http.Header{"Location": {"/b"}}, nil, 0)
		if fit := mirror.Negotiate(ctx, name, nil).Fit(rec); (fit > variant.FitNone) != row.fits {
			t.Errorf("%+v: fit %d", row, fit)
		}
	}
}
