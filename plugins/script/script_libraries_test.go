package script_test

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/plugins/filter"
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

func TestPopularLibrariesWorkInAFilter(t *testing.T) {
	m, err := modules.Load(testkit.Bundle(t, testkit.Installed(t, "script-libraries"), "testdata/libraries/filters.js"), "", "")
	if err != nil {
		t.Fatal(err)
	}
	trial, err := filter.NewTrial(m, nil, false, discard)
	if err != nil {
		t.Fatal(err)
	}
	defer trial.Close()
	for _, library := range []string{"ajv", "dayjs", "ipaddr", "jose", "lodash", "minimatch", "picomatch", "semver", "uuid", "zod"} {
		out, err := trial.Call(record(t, web), &filter.Case{Params: map[string]string{"library": library}})
		if err != nil || !slices.Equal(out.Kept, []int{0}) {
			t.Errorf("%s keeps %v, want the first: %v", library, out.Kept, err)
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
