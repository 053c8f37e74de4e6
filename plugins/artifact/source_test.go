package artifact_test

import (
	"strings"
	"testing"

	"github.com/edgecache/edgecache/plugins/artifact"
)

func TestASourceMustBePinned(t *testing.T) {
	hash := hashOf(nil)
	for _, c := range []struct{ source, pin, want string }{
		{"oci://r.test:5000/a/b@sha256:" + hash, "", ""},
		{"oci://r.test/b:1.0@sha256:" + hash, "", ""},
		{"https://r.test/b.wasm", hash, ""},
		{"oci://r.test/b:1.0", hash, "`edgecache plugin inspect oci://r.test/b:1.0` prints the pinned form"},
		{"https://r.test/b.wasm?key=" + password, "", "a URL needs the key sha256"},
		{"oci://r.test/b", "", "oci://host/name:tag or"},
		{"oci://r.test/B:1", "", "in lower case"},
		{"oci://r.test/b@sha256:abc", "", "64 hexadecimal digits"},
		{"oci://r.test/b@sha512:" + hash + hash, "", "64 hexadecimal digits"},
		{"oci://ci:" + password + "@r.test/b@sha256:" + hash, "", "a credentials file"},
		{"https://ci:" + password + "@r.test/b.wasm", hash, "a credentials file"},
		{"https:///b.wasm", hash, "https://host/path expected"},
	} {
		err := artifact.CheckPinned(c.source, c.pin)
		if (err == nil) != (c.want == "") || err != nil && (!strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), password)) {
			t.Errorf("%s: %v, want %q", c.source, err, c.want)
		}
	}
}
