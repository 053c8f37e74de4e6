package script_test

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/plugins/script"
)

func TestTheUsualHTTPClientsWorkInAnAdapter(t *testing.T) {
	libraries := testkit.Installed(t, "script-libraries")
	a := openAdapter(t, testkit.Bundle(t, libraries, "testdata/libraries/clients.js"), map[string]any{}, echo)
	const posted = `POST /a?c=d application/json  {"b":1}`
	for name, want := range map[string]string{
		"ky": posted, "ky-status": "HTTPError 404", "ky-timeout": "TimeoutError",
		"ofetch": posted, "ofetch-status": "FetchError 404 Not Found", "ofetch-timeout": "TimeoutError",
		"openapi": posted, "openapi-status": "{}",
		"axios": posted, "axios-status": "AxiosError 404", "axios-timeout": "ETIMEDOUT",
	} {
		rec, err := a.Lookup(t.Context(), name, nil)
		if err != nil {
			t.Errorf("%s: %v", name, err)
		} else if got, _ := rec.Metadata.Get("said"); strings.TrimSpace(got) != want {
			t.Errorf("%s gives %q, want %q", name, got, want)
		}
	}
}

func TestTheKitHasThePinnedStreamsUnchanged(t *testing.T) {
	libraries := testkit.Installed(t, "script-libraries")
	pinned, err := os.ReadFile(filepath.Join(libraries, "node_modules/web-streams-polyfill/dist/ponyfill.mjs"))
	if err != nil || !bytes.Equal(pinned, script.Kit("kit/lib/web-streams-polyfill.js")) {
		t.Errorf("kit/lib/web-streams-polyfill.js is no copy of the package's dist/ponyfill.mjs: %v", err)
	}
}
