package clients_test

import (
	"archive/zip"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

var verdaccio = flag.Bool("verdaccio", false, "give npm a real Verdaccio, after scripts/install-verdaccio")

// zipped returns an archive of names and contents.
func zipped(pairs ...string) string {
	var b strings.Builder
	archive := zip.NewWriter(&b)
	for i := 0; i < len(pairs); i += 2 {
		w, _ := archive.Create(pairs[i]) // writing to memory does not fail
		_, _ = io.WriteString(w, pairs[i+1])
	}
	_ = archive.Close()
	return b.String()
}

func TestPipThroughAMirror(t *testing.T) {
	t.Parallel()
	python := testkit.Installed(t, "mcp-sdk", "bin", "python")
	const wheel = "/files/demo-1.0-py3-none-any.whl"
	origin := static(t, map[string]string{
		"/simple/demo/": `<!DOCTYPE html><html><body><a href="` + wheel + `">` + filepath.Base(wheel) + `</a></body></html>`,
		wheel: zipped("demo.py", "", "demo-1.0.dist-info/METADATA", "Metadata-Version: 2.1\nName: demo\nVersion: 1.0\n",
			"demo-1.0.dist-info/WHEEL", "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n", "demo-1.0.dist-info/RECORD", ""),
	})
	m := startMirror(t, origin.URL, "")
	m.outlasts(origin.Close, func() string {
		return client(t, nil, []string{"PIP_CONFIG_FILE=" + os.DevNull}, python, "-m", "pip", "install", "--target", "here", "--index-url", m.url+"/simple/", "demo")
	}, "Successfully installed demo-1.0")
}

func TestGoGetThroughAMirror(t *testing.T) {
	t.Parallel()
	const module, versions = "module demo.example/greet\n", "/demo.example/greet/@v/"
	origin := static(t, map[string]string{
		versions + "list": "v1.0.0\n", versions + "v1.0.0.info": `{"Version": "v1.0.0"}`, versions + "v1.0.0.mod": module,
		versions + "v1.0.0.zip": zipped("demo.example/greet@v1.0.0/go.mod", module, "demo.example/greet@v1.0.0/greet.go", "package greet\n"),
	})
	m := startMirror(t, origin.URL, "")
	env := []string{"GOPROXY=" + m.url, "GOSUMDB=off", "GOTOOLCHAIN=local", "GOFLAGS=-modcacherw"}
	m.outlasts(origin.Close, func() string {
		return client(t, map[string]string{"go.mod": "module app\n"}, env, "go", "get", "demo.example/greet@latest")
	}, "added demo.example/greet v1.0.0")
}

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
	m := startMirror(t, origin, `headers: {Host: "MIRROR"}`)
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
