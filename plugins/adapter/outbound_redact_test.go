package adapter_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/plugins"
)

// The module's words are fixed, so the test makes secrets of them.
func TestAGuestCannotRepeatASecretOfItsSettingsOrRequests(t *testing.T) {
	o := echoOptions(serve(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) }))
	o.Config["api_key"] = "nothing known"
	a := openEcho(t, o, plugins.HostOptions{})
	for name, want := range map[string]string{"x-unheard-of": "***, of length", "web?token=its+status": "*** is 403"} {
		if _, err := a.Lookup(t.Context(), name, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", name, err, want)
		}
	}
}
