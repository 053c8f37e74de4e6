//go:build linux

package jobs_test

import (
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// A gitea is the one real server of a run. Each trial has an organization there, and a front of its own
// that fails.
type gitea struct {
	address, token string
	teams          atomic.Int64
}

// giteaConfig leaves all that clients see at its default. The jobs run as root, in a network of their own.
const giteaConfig = `I_AM_BEING_UNSAFE_RUNNING_AS_ROOT = true
WORK_PATH = %s
[server]
HTTP_ADDR = 127.0.0.1
HTTP_PORT = %s
ROOT_URL = http://%s/
OFFLINE_MODE = true
DISABLE_SSH = true
LFS_START_SERVER = true
[database]
DB_TYPE = sqlite3
SQLITE_JOURNAL_MODE = WAL
SQLITE_TIMEOUT = 60000
[security]
INSTALL_LOCK = true
[indexer]
ISSUE_INDEXER_TYPE = db
[actions]
ENABLED = false
[cron.update_checker]
ENABLED = false
[log]
LEVEL = Error
`

// startGitea starts a server whose links lead to host, and returns the path of its program.
func startGitea(t testing.TB, dir, address, host string) string {
	_, port, _ := strings.Cut(address, ":")
	program := testkit.Installed(t, "gitea", "bin", "gitea")
	testkit.WriteFile(t, dir+"/app.ini", fmt.Sprintf(giteaConfig, dir, port, host))
	testkit.Start(t, program, "web", "--config", dir+"/app.ini").AwaitOK("http://" + address + "/api/healthz")
	return program
}

// start also makes the one user. All log in with a token, because each check of a password costs a hash.
func (g *gitea) start(t testing.TB) {
	g.address = testkit.Address(t)
	dir := t.TempDir()
	program := startGitea(t, dir, g.address, g.address)
	out := runScript(t.Context(), `$PROGRAM admin user create --config $HOME/app.ini --username any --email any@team.example \
		--random-password --must-change-password=false --access-token`, dir, []string{"PROGRAM=" + program, "HOME=" + dir, "PATH=" + os.Getenv("PATH")})
	if g.token = regexp.MustCompile(`\b[0-9a-f]{40}\b`).FindString(out); g.token == "" {
		t.Fatalf("Gitea has made no token: %s", out)
	}
}

// serve makes the trial's organization, which is private if the job has a login.
func (g *gitea) serve(o *origin) http.Handler {
	o.team, o.password = fmt.Sprint("team", g.teams.Add(1)), g.token
	visibility := "public"
	if o.job.holder != nobody {
		visibility, o.job.login = "private", "Basic "+base64.StdEncoding.EncodeToString([]byte("any:"+g.token))
	}
	proxy := o.proxyTo(g.address)
	proxy.ModifyResponse = o.moveLinks
	o.write(g.address, fmt.Sprintf(`api POST orgs '{"username": %q, "visibility": %q}'`, o.team, visibility))
	return proxy
}

// moveLinks gives a response the links that it would have if Gitea's ROOT_URL were the trial's front.
func (o *origin) moveLinks(res *http.Response) error {
	for _, values := range res.Header {
		for i := range values {
			values[i] = strings.ReplaceAll(values[i], o.backend, o.url)
		}
	}
	kind := res.Header.Get("Content-Type")
	if res.Request.Method == http.MethodHead || !strings.Contains(kind, "json") && !strings.HasPrefix(kind, "text/") {
		return nil
	}
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	moved := strings.ReplaceAll(string(text), o.backend, o.url)
	if res.Body = io.NopCloser(strings.NewReader(moved)); res.ContentLength > 0 {
		res.Header.Set("Content-Length", fmt.Sprint(len(moved)))
	}
	return err
}
