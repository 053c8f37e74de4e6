package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/edgecache/edgecache/registry/registrytest"
)

// nginxConfig follows nginx's guide to content caching. nginx keeps its
// connections to the origin and the cache's files open, may serve stale
// answers, fills one entry at a time, and logs no requests.
const nginxConfig = `%[1]s
daemon off;
worker_processes 1;
pid %[2]s/nginx.pid;
error_log stderr crit;
worker_rlimit_nofile 16384;
events { worker_connections 4096; multi_accept on; }
http {
	access_log off;
	server_tokens off;
	%[5]s
	tcp_nodelay on;
	keepalive_timeout 75s;
	keepalive_requests 100000000;
	open_file_cache max=10000 inactive=1h;
	open_file_cache_valid 1m;
	open_file_cache_min_uses 1;
	client_body_temp_path %[2]s/body;
	proxy_temp_path %[2]s/temp;
	fastcgi_temp_path %[2]s/fastcgi;
	uwsgi_temp_path %[2]s/uwsgi;
	scgi_temp_path %[2]s/scgi;
	proxy_cache_path %[2]s/cache levels=1:2 keys_zone=edge:16m max_size=1g inactive=24h use_temp_path=off;
	upstream origin { server %[4]s; keepalive 16; }
	server {
		listen %[3]s %[6]s;
		%[7]s
		location / {
			proxy_pass http://origin;
			proxy_http_version 1.1;
			proxy_set_header Connection "";
			proxy_cache edge;
			proxy_cache_valid 200 1h;
			proxy_cache_use_stale error timeout updating http_500 http_502 http_503 http_504;
			proxy_cache_background_update on;
			proxy_cache_revalidate on;
			proxy_cache_lock on;
		}
	}
}
`

// An nginxSetup is what differs between the figures that compare with nginx.
type nginxSetup struct {
	label      string // of its directory
	origin     string // host:port
	listen     string // parameters of the directive listen
	directives string // further ones for the block http
	locations  string // further ones for the block server
	besideLoad bool   // it runs on the core of the load
}

// tunedListen lets nginx accept a connection only when its request has come, and
// gives it the queue that Go takes.
const tunedListen = "reuseport deferred backlog=4096"

// sendfile is nginx's faster setting for long answers only: at 1 KB it costs a
// quarter more than a plain write. With tcp_nopush as well, nginx holds some long
// answers up for about 50 ms, and leaves its core idle.
const sendfile = "sendfile on;"

// startNginx runs nginx and returns its host:port once that accepts connections.
func (b *bench) startNginx(ctx context.Context, s nginxSetup) (string, error) {
	if err := b.need("nginx", "nginx-light"); err != nil {
		return "", err
	}
	ports, err := registrytest.FreePorts(1)
	if err != nil {
		return "", err
	}
	dir := filepath.Join(b.dir, s.label)
	if err := os.Mkdir(dir, 0o755); err != nil {
		return "", err
	}
	user := ""
	if os.Geteuid() == 0 {
		user = "user root;" // its workers could not write to this program's directory otherwise
	}
	address := "127.0.0.1:" + ports[0]
	config, err := b.write(s.label+".conf", fmt.Sprintf(nginxConfig, user, dir, address, s.origin, s.directives, s.listen, s.locations))
	if err != nil {
		return "", err
	}
	cpu := b.cores.server
	if s.besideLoad {
		cpu = b.cores.load
	}
	_, err = b.startOn(ctx, core(cpu), accepts(address), "nginx", "-p", dir, "-c", config)
	return address, err
}

// nginxDocument runs nginx without TLS and returns the URL of its copy of the
// document.
func (b *bench) nginxDocument(ctx context.Context, s nginxSetup) (string, error) {
	address, err := b.startNginx(ctx, s)
	if err != nil {
		return "", err
	}
	url := "http://" + address + originPath + name
	return url, serves(url)()
}
