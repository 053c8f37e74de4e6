//go:build linux

package scorecard_test

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
)

const defaultRecipe = "  type: http\n  address: https://index.example\n  listen: 127.0.0.1:8081\n"

// newMirror prepares a program as a mirror for these users.
func newMirror(t *testing.T, p program, u users, dir, listen, origin string) *process {
	if p.name == nginx {
		return newNginx(t, p.path, u, dir, listen, origin)
	}
	recipe := defaultRecipe
	if _, rest, found := strings.Cut(p.recipes, "```yaml\n- name: "+u.recipe+"\n"); found {
		recipe, _, _ = strings.Cut(rest, "```")
	} else if u.recipe != "" && p.name == thisBuild {
		t.Fatalf("%s has no recipe %s", recipesPage, u.recipe)
	}
	recipe = strings.NewReplacer("https://index.example", "http://"+origin, "127.0.0.1:8081", listen).Replace(recipe)
	// No origin here links to a second host, so nobody listens at those.
	recipe = regexp.MustCompile(`https://[\w.-]+`).ReplaceAllStringFunc(recipe, func(string) string { return "http://" + testkit.Address(t) })
	return newNode(t, p.path, fmt.Sprintf("node: {data_dir: %q}\nregistries:\n- name: mirror\n%s  %s\n", filepath.Join(dir, "data"), recipe, u.setting))
}

// nginxConfig is written by somebody who knows the origin: the key has exactly what selects a
// response, so Vary can be ignored. A second is the shortest time for which nginx stores a
// response, and a stored 404 replaces a withdrawn copy. One process does all the work, so
// that it can be killed and measured like a node.
const nginxConfig = `daemon off;
master_process off;
env FAKETIME;
pid nginx.pid;
error_log stderr crit;
events {}
http {
	access_log off;
	client_body_temp_path body;
	proxy_temp_path temp;
	fastcgi_temp_path fastcgi;
	uwsgi_temp_path uwsgi;
	scgi_temp_path scgi;
	proxy_cache_path %[1]s/data keys_zone=edge:1m inactive=1y use_temp_path=off;
	proxy_http_version 1.1;
	proxy_connect_timeout 5s;
	proxy_read_timeout 5s;
	proxy_cache edge;
	proxy_cache_key "$request_uri|$request_body|%[4]s";
	proxy_ignore_headers Vary;
	proxy_cache_valid 200 307 404 1s;
	proxy_cache_use_stale error timeout updating invalid_header http_429 http_500 http_502 http_503 http_504;
	proxy_cache_revalidate on;
	proxy_cache_lock on;
	add_header X-Cache $upstream_cache_status;
	server {
		listen %[2]s;
		%[5]s
		location = /readyz { return 200; }
		location ~ (/sha256:|\.nupkg$) { proxy_pass http://%[3]s; proxy_cache_valid 200 1y; }
		location / { proxy_pass http://%[3]s; }
	}
}
`

func newNginx(t *testing.T, path string, u users, dir, listen, origin string) *process {
	p := &process{Process: testkit.NewProcess(t, path), t: t, address: listen}
	p.Args = []string{"-p", p.Dir, "-c", "nginx.conf"}
	owner := ""
	if u.owner != "" {
		owner = "$http_" + strings.ToLower(strings.ReplaceAll(u.owner, "-", "_"))
	}
	testkit.WriteFile(t, filepath.Join(p.Dir, "nginx.conf"), fmt.Sprintf(nginxConfig, dir, listen, origin, owner, u.nginx))
	p.setClock = func(ahead time.Duration) {
		found, _ := filepath.Glob("/usr/lib/*/faketime/libfaketime.so.1") // the pattern is well formed
		if found == nil {
			t.Skip("libfaketime moves the clock of nginx; `make peers` installs it")
		}
		p.Env = append(p.Env, "LD_PRELOAD="+found[0], fmt.Sprint("FAKETIME=+", int(ahead.Seconds())))
	}
	return p
}
