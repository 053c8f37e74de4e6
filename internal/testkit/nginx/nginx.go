// Package nginx runs a real nginx as a cache, beside which tests measure a mirror.
package nginx

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
)

// config prepares nginx for outages: it keeps copies for a year, and serves them after an
// error or 5 s of silence. The caller's cache key has exactly what selects a response, so Vary
// is ignored. One process does all the work, so that it can be killed and measured like a node.
const config = `daemon off;
master_process off;
env FAKETIME;
pid nginx.pid;
error_log stderr crit;
events { worker_connections 2048; }
http {
	access_log off;
	client_body_temp_path body;
	proxy_temp_path temp;
	fastcgi_temp_path fastcgi;
	uwsgi_temp_path uwsgi;
	scgi_temp_path scgi;
	proxy_cache_path %s keys_zone=edge:1m inactive=1y use_temp_path=off;
	proxy_http_version 1.1;
	proxy_connect_timeout 5s;
	proxy_read_timeout 5s;
	proxy_cache edge;
	proxy_ignore_headers Vary;
	proxy_cache_use_stale error timeout updating invalid_header http_429 http_500 http_502 http_503 http_504;
	proxy_cache_revalidate on;
	proxy_cache_lock on;
	%s
}
`

// A Cache is a process of nginx.
type Cache struct {
	*testkit.Process
	faketime string
}

// New returns a cache that has not been started. It keeps its copies in dir, and has these
// further directives in the block http.
func New(t testing.TB, dir, directives string) *Cache {
	t.Helper()
	root := testkit.Installed(t, "nginx")
	libraries, _ := filepath.Glob(root + "/usr/lib/*-linux-gnu*") // an error would be one of the pattern
	if len(libraries) == 0 {
		t.Fatalf("%s lacks libfaketime: delete it, and run scripts/install/nginx", root)
	}
	c := &Cache{testkit.NewProcess(t, root+"/usr/sbin/nginx"), libraries[0] + "/faketime/libfaketime.so.1"}
	c.Args = []string{"-p", c.Dir, "-e", "stderr", "-c", "nginx.conf"}
	c.Env = append(c.Env, "LD_LIBRARY_PATH="+strings.Join(libraries, ":"))
	testkit.WriteFile(t, filepath.Join(c.Dir, "nginx.conf"), fmt.Sprintf(config, dir, directives))
	return c
}

// SetClock puts the wall clock forward, from the next start on.
func (c *Cache) SetClock(ahead time.Duration) {
	c.Env = append(c.Env, "LD_PRELOAD="+c.faketime, fmt.Sprint("FAKETIME=+", int(ahead.Seconds())))
}
