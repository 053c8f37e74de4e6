//go:build linux

package scorecard_test

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	peer "github.com/edgecache/edgecache/internal/testkit/nginx"
)

const defaultRecipe = "  type: http\n  address: https://index.example\n  listen: 127.0.0.1:8081\n"

// newMirror prepares a program as a mirror for these users.
func newMirror(t *testing.T, p program, u users, dir, listen, origin string) *process {
	if p.name == nginx {
		return newNginx(t, u, dir, listen, origin)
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
// response. A second is the shortest time for which nginx stores a response, and a stored 404
// replaces a withdrawn copy.
const nginxConfig = `proxy_cache_key "$request_uri|$request_body|%[3]s";
	proxy_cache_valid 200 307 404 1s;
	add_header X-Cache $upstream_cache_status;
	server {
		listen %[1]s;
		%[4]s
		location = /readyz { return 200; }
		location ~ (/sha256:|\.nupkg$) { proxy_pass http://%[2]s; proxy_cache_valid 200 1y; }
		location / { proxy_pass http://%[2]s; }
	}`

func newNginx(t *testing.T, u users, dir, listen, origin string) *process {
	owner := ""
	if u.owner != "" {
		owner = "$http_" + strings.ToLower(strings.ReplaceAll(u.owner, "-", "_"))
	}
	cache := peer.New(t, filepath.Join(dir, "data"), fmt.Sprintf(nginxConfig, listen, origin, owner, u.nginx))
	return &process{Process: cache.Process, t: t, address: listen, setClock: cache.SetClock}
}
