package clients_test

import (
	"flag"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

var ownModules = flag.Bool("modules", false, "download edgecache's own modules through a mirror")

// The folder of downloads in Go's module cache has the layout of a proxy.
func TestEdgecachesOwnModulesThroughAMirror(t *testing.T) {
	if !*ownModules {
		t.Skip("it downloads hundreds of megabytes twice, and runs with -modules")
	}
	root := testkit.InRepository(t)
	cache, err := exec.Command("sh", "-ec", `cd "$0"; go mod download; go env GOMODCACHE`, root).Output()
	if err != nil {
		t.Fatal(err)
	}
	origin := testkit.NewServer(t, http.FileServer(http.Dir(filepath.Join(strings.TrimSpace(string(cache)), "cache", "download"))))
	m := startMirror(t, origin.URL, "")
	env := []string{"GOPROXY=" + m.url, "GOSUMDB=off", "GOTOOLCHAIN=local", "GOFLAGS=-modcacherw"}
	m.outlasts(origin.Close, func() string {
		out := client(t, nil, env, "sh", "-ec", `cp "$0/go.mod" "$0/go.sum" .; go mod download; go mod verify
			echo "$(find go/pkg/mod/cache -name '*.zip' | wc -l) modules, $(du -sm go/pkg/mod/cache | cut -f 1) MiB"`, root)
		t.Log(out)
		return out
	}, "all modules verified")
}
