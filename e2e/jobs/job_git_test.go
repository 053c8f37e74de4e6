//go:build linux

package jobs_test

import (
	"io"
	"net/http"
	"net/http/cgi"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/edgecache/edgecache/internal/testkit"
)

var nginxForGit = nginxSetup{key: "$http_git_protocol|$request_body", server: "proxy_cache_methods POST; client_body_buffer_size 64k;"}

func gitJobs() []job {
	clone := func(flags string) client {
		return client{program: "git", script: "git " + flags + " -q $URL/demo; mv demo/payload got"}
	}
	return []job{{name: "git", profile: "git", quick: true, size: large, direct: true, serve: serveGit, publish: commit, stored: formerReleases,
		clients: []client{clone("clone"), clone("clone --depth 1")},
		nginx:   nginxForGit}}
}

func serveGit(o *origin) http.Handler {
	git, err := exec.LookPath("git")
	must(o.t, err)
	return &cgi.Handler{Path: git, Args: []string{"http-backend"}, Env: []string{"GIT_PROJECT_ROOT=" + o.dir, "GIT_HTTP_EXPORT_ALL=1"}, Stderr: io.Discard}
}

// commitScript also makes so many branches that git compresses the request which names them.
// Without compression, a clone costs the server little.
const commitScript = `export GIT_AUTHOR_NAME=a GIT_AUTHOR_EMAIL=a@example GIT_COMMITTER_NAME=a GIT_COMMITTER_EMAIL=a@example
git init -q -b main demo; mv payload demo; cd demo; git config core.compression 0; git add .; git commit -qm next
for i in $(seq 25); do git branch -f topic-$i $(git commit-tree -p main -m $i main:); done`

func commit(o *origin, e edition) {
	testkit.WriteFile(o.t, filepath.Join(o.dir, payloadFile), e.payload)
	cmd := exec.Command("sh", "-ec", commitScript)
	cmd.Dir, cmd.Env = o.dir, []string{"HOME=" + o.dir, "PATH=" + os.Getenv("PATH")}
	if out, err := cmd.CombinedOutput(); err != nil {
		o.t.Fatalf("committing: %v\n%s", err, out)
	}
}
