package clients_test

import (
	"encoding/json"
	"flag"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

var verdaccio = flag.Bool("verdaccio", false, "give npm a real Verdaccio, after scripts/install/verdaccio")

func TestNpmThroughAMirror(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("npm"); err != nil {
		t.Skip("npm is not installed") // nothing else of the repository needs it either
	}
	start := startNpmRegistry
	if *verdaccio {
		start = startVerdaccio
	}
	origin, stop := start(t)
	m := startMirror(t, origin, `rules: [{path: "*.tgz"}, {path: "*", replace_links: true}]`)
	npm := func(files map[string]string, args ...string) string {
		return client(t, files, []string{"npm_config_globalconfig=" + os.DevNull}, append([]string{"npm", "--registry", m.url}, args...)...)
	}
	npm(map[string]string{"package.json": `{"name": "@shop/demo", "version": "1.0.0"}`, ".npmrc": "//" + m.host + "/:_authToken=any"}, "publish")
	m.outlasts(stop, func() string {
		return npm(nil, "view", "@shop/demo") + npm(map[string]string{"package.json": "{}"}, "install", "@shop/demo")
	}, "@shop/demo@1.0.0", ".tarball: "+m.url, "added 1 package")
}

// startNpmRegistry serves the one package that was published last.
func startNpmRegistry(t *testing.T) (url string, stop func()) {
	var mu sync.Mutex // protects published
	var published struct {
		Name     string                           `json:"name"`
		Tags     json.RawMessage                  `json:"dist-tags"`
		Versions json.RawMessage                  `json:"versions"`
		Archives map[string]struct{ Data []byte } `json:"_attachments"`
	}
	origin := testkit.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		_, file, _ := strings.Cut(r.URL.Path, "/-/")
		switch archive, ok := published.Archives[file]; {
		case r.Method == http.MethodPut && json.NewDecoder(r.Body).Decode(&published) == nil:
			w.WriteHeader(http.StatusCreated)
		case ok:
			_, _ = w.Write(archive.Data) // the node may have left
		case r.URL.Path == "/"+published.Name:
			w.Header().Set("Content-Type", "application/json")
			_ = json.NewEncoder(w).Encode(published)
		default:
			http.NotFound(w, r)
		}
	}))
	return origin.URL, origin.Close
}

// startVerdaccio starts one without uplinks, so that it asks no other registry.
func startVerdaccio(t *testing.T) (url string, stop func()) {
	address := freeAddress(t)
	config := testkit.Files(t, "config.yaml", fmt.Sprintf("storage: storage\nlisten: %q\nweb: {enable: false}\npackages: {'**': {access: $all, publish: $all}}\n", address))
	p := testkit.Start(t, testkit.Installed(t, "verdaccio", "node_modules", ".bin", "verdaccio"), "--config", config)
	p.Await("Verdaccio serves", func() error { return answers("http://" + address + "/-/ping") })
	return "http://" + address, p.Kill
}
