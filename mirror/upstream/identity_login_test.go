package upstream_test

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"testing"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/upstream"
)

func TestARenewedJWTIsTheSameLogin(t *testing.T) {
	loginOf := func(subject string, ends int, first string) mirror.Logins {
		claims := base64.RawURLEncoding.EncodeToString(fmt.Appendf(nil, `{"sub": %q, "exp": %d}`, subject, ends))
		logins, err := upstream.LoginsOf(&mirror.Options{Headers: map[string]string{"Authorization": fmt.Sprintf("Bearer e30.%s.%d", claims, ends)}}, first)
		if err != nil {
			t.Fatal(err)
		}
		return logins
	}
	admin, header := loginOf("admin", 1, ""), http.Header{}
	unmarked := new(mirror.Options).NewRecord("a#", http.StatusOK, header, nil, 0)
	admin.Mark(header)
	marked := new(mirror.Options).NewRecord("a#", http.StatusOK, header, nil, 0)
	for subject, want := range map[string]bool{"admin": false, "reader": true} {
		if next := loginOf(subject, 2, admin.First); next.Disowns(marked) != want || next.Disowns(unmarked) != want {
			t.Errorf("%s disowns the entry: %v, and that of a release: %v", subject, next.Disowns(marked), next.Disowns(unmarked))
		}
	}
}
