//go:build linux

package scorecard_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	peer "github.com/edgecache/edgecache/internal/testkit/nginx"
)

// newMirror prepares a program as a mirror for these users.
func newMirror(t testing.TB, p program, u users, dir, listen, origin string) *process {
	if p.name == nginx {
		return newNginx(t, u, dir, listen, origin)
	}
	return newNode(t, p.path, fmt.Sprintf("node: {data_dir: %q}\nregistries:\n- {name: mirror, type: http, address: %q, listen: %q, %s}\n",
		filepath.Join(dir, "data"), "http://"+origin, listen, u.setting))
}

// nginxConfig is written by somebody who knows the origin: the key has exactly what selects a
// response. A second is the shortest time for which nginx stores a response, and a stored 404
// replaces a withdrawn copy.
const nginxConfig = `proxy_cache_key "$request_uri|%[3]s";
	proxy_cache_valid 200 404 1s;
	add_header X-Cache $upstream_cache_status;
	server {
		listen %[1]s;
		location = /readyz { return 200; }
		location / { proxy_pass http://%[2]s; }
	}`

func newNginx(t testing.TB, u users, dir, listen, origin string) *process {
	owner := ""
	if u.owner != "" {
		owner = "$http_" + strings.ToLower(strings.ReplaceAll(u.owner, "-", "_"))
	}
	cache := peer.New(t, filepath.Join(dir, "data"), fmt.Sprintf(nginxConfig, listen, origin, owner))
	return &process{Process: cache.Process, t: t, address: listen, setClock: cache.SetClock}
}
