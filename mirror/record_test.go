package mirror_test

import (
	"net/http"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/edgecache/edgecache/mirror"
)

func TestAHeadIsWhatTheResponseSaid(t *testing.T) {
	o := options(func(o *mirror.Options) { o.Headers = map[string]string{"x-fixed": "1"} })
	header := http.Header{
		"Content-Encoding": {"gzip"}, "Etag": {`"1"`}, "Last-Modified": {"Sunday, 06-Nov-94 08:49:37 GMT"}, "Link": {"<a>", "<b>"},
		"Vary": {"accept, Accept-Encoding, origin, user-agent", "Cookie, X-Fixed"}, "Surrogate-Key": {"b a"}, "Xkey": {"c, d a"}, "Cache-Groups": {`"e, \"f"`},
	}
	aged := header.Clone()
	aged.Set("Age", "7")
	rec := o.NewRecord("a#", 404, aged, nil, 7*time.Second)
	h := o.Head(rec)
	if h.Status != 404 || h.Age != 7*time.Second || h.ETag != `"1"` || !h.Gzip || h.Modified.Unix() != 784111777 ||
		!slices.Equal(h.Unkeyed, []string{"User-Agent"}) || !reflect.DeepEqual(h.Header(), header) || !mirror.IsNegative(rec) {
		t.Errorf("head: %+v", h)
	}
	if want := []string{"a", "b", "c", "d", `e, "f`}; !slices.Equal(rec.Tags, want) {
		t.Errorf("tags %q, want %q", rec.Tags, want)
	}
	if h := o.Head(mirror.HitForPass("a#", mirror.ReasonSize)); h.Status != 0 || h.Why != mirror.ReasonSize {
		t.Errorf("head of a marker: %+v", h)
	}
}

func TestARecordOfAnotherOriginOrCredentialIsNoResponse(t *testing.T) {
	for what, c := range map[string]struct {
		was    func(*mirror.Options)
		status int
	}{
		"address":    {func(o *mirror.Options) { o.Address += "/v2" }, 0},
		"token_file": {func(o *mirror.Options) { o.TokenFile = "token" }, 0},
		"headers":    {func(o *mirror.Options) { o.Headers = map[string]string{"X-Tenant": "1"} }, 0},
		"tls.cert":   {func(o *mirror.Options) { o.TLS.Cert = "a.pem" }, 0},
		"rules":      {func(o *mirror.Options) { o.Rules, o.Listen = []mirror.Rule{{Path: "/b"}}, ":1" }, 200},
	} {
		if h := options(nil).Head(options(c.was).NewRecord("a#", 200, nil, nil, 0)); h.Status != c.status {
			t.Errorf("after a change of %s the status is %d, want %d", what, h.Status, c.status)
		}
	}
}

func TestARecordCannotWriteOtherHeaderLines(t *testing.T) {
	o := options(nil)
	for _, header := range []http.Header{
		{"A": {"b\rSet-Cookie: c"}}, {"A: b\r\nC": {"d"}}, {"set-cookie": {"a"}}, {"Content-Length": {"1"}}, {"Transfer-Encoding": {"chunked"}},
	} {
		if h := o.Head(o.NewRecord("a#", 200, header, nil, 0)); h.Status != 0 {
			t.Errorf("%q has the head %+v", header, h)
		}
	}
}

func TestARecordHasNoCookie(t *testing.T) {
	rec := options(nil).NewRecord("a#", 200, http.Header{"Set-Cookie": {"a"}}, nil, 0)
	if _, kept := rec.Metadata.Get("Set-Cookie"); kept {
		t.Error(rec.Metadata)
	}
}
