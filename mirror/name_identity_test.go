package mirror_test

import (
	"strings"
	"testing"

	"github.com/edgecache/edgecache/mirror"
)

func TestAnIdentityHeaderIsInTheCacheKeyAndIsNoCredential(t *testing.T) {
	for name, valid := range map[string]bool{"x-grafana-id": true, "Authorization": false, "X-Api-Key": false, "User-Agent": false, "X-*": false, "": false} {
		o := mirror.Options{Address: "http://127.0.0.1:1", Listen: "127.0.0.1:2", IdentityHeaders: []string{name}}
		if err := o.Validate(); (err == nil) != valid || err != nil && !strings.HasPrefix(err.Error(), "identity_headers: ") {
			t.Errorf("%q: %v", name, err)
		}
	}
}
