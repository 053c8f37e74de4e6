package main

import (
	"context"
	"fmt"
	"os"
	"strings"

	"github.com/edgecache/edgecache/registry/registrytest"
)

// nginxConfig follows nginx's guide to content caching. nginx keeps its
// connections to the origin and the cache's files open, may serve stale
// answers, fills one entry at a time, and logs no requests. It accepts a
// connection only when its request has come, and has the queue that Go takes.
//
// The cache has one level of directories, because a short run would spend much
// of its time on making the 4 096 of two levels.
const nginxConfig = `%[1]s
daemon off;
worker_processes %[7]d;
pid %[2]s/nginx.pid;
error_log stderr crit;
worker_rlimit_nofile 16384;
events { worker_connections 12288; multi_accept on; }
http {
	access_log off;
	server_tokens off;
	%[5]s
	tcp_nodelay on;
	keepalive_timeout 75s;
	keepalive_requests 100000000;
	client_body_temp_path %[2]s/body;
	proxy_temp_path %[2]s/temp;
	fastcgi_temp_path %[2]s/fastcgi;
	uwsgi_temp_path %[2]s/uwsgi;
	scgi_temp_path %[2]s/scgi;
	proxy_cache_path %[2]s/cache levels=1 keys_zone=edge:64m inactive=24h use_temp_path=off %[9]s;
	upstream origin { server %[4]s; keepalive 128; keepalive_requests 100000000; }
	server {
		listen %[3]s reuseport deferred backlog=4096 %[6]s;
		proxy_http_version 1.1;
		proxy_set_header Connection "";
		location ` + passedPath + ` { proxy_pass http://origin; }
		location / {
			proxy_pass http://origin;
			proxy_cache edge;
			%[8]s
			proxy_cache_valid 200 1h;
			proxy_cache_use_stale error timeout updating http_500 http_502 http_503 http_504;
			proxy_cache_background_update on;
			proxy_cache_revalidate on;
			proxy_cache_lock on;
		}
	}
}
`

// An nginxSetting has directives for the block http. Which setting is the fastest
// depends on the workload and on the machine, so a figure tries several.
type nginxSetting struct{ name, directives string }

const keepFilesOpen = "open_file_cache max=10000 inactive=1h; open_file_cache_valid 1h; "

var (
	nginxPlain       = nginxSetting{"nginx", keepFilesOpen + "output_buffers 1 128k;"}
	nginxSendfile    = nginxSetting{"nginx, sendfile", keepFilesOpen + "sendfile on;"}
	nginxNopush      = nginxSetting{"nginx, sendfile, nopush", keepFilesOpen + "sendfile on; tcp_nopush on; sendfile_max_chunk 0;"}
	nginxReopening   = nginxSetting{"nginx, no open files", ""}
	nginxSendingOnce = nginxSetting{"nginx, sendfile, no open files", "sendfile on;"}
	nginxUnbuffered  = nginxSetting{"nginx, unbuffered", "proxy_buffering off;"}
)

// startNginx runs nginx and returns its host:port once that accepts connections.
// listen has further parameters of that directive, and modules are directives load_module.
func (b *bench) startNginx(ctx context.Context, origin, listen, directives string, modules ...string) (*process, string, error) {
	// The key holds Accept-Encoding, because nginx would open two files for an answer with Vary otherwise.
	const key = "proxy_cache_key $request_uri$http_accept_encoding;"
	return b.startNginxWith(ctx, origin, nginxBlocks{main: strings.Join(modules, ""), http: directives, listen: listen, location: key})
}

// nginxBlocks are what a figure adds to nginxConfig. location must have the cache key.
type nginxBlocks struct{ main, http, listen, location, cache string }

func (b *bench) startNginxWith(ctx context.Context, origin string, add nginxBlocks) (*process, string, error) {
	if err := b.need("nginx", "nginx-light"); err != nil {
		return nil, "", err
	}
	ports, err := registrytest.FreePorts(1)
	if err != nil {
		return nil, "", err
	}
	user := ""
	if os.Geteuid() == 0 {
		user = "user root;" // its workers could not write to this program's directory otherwise
	}
	address := "127.0.0.1:" + ports[0]
	config, err := b.write("nginx.conf", fmt.Sprintf(nginxConfig, add.main+user, b.dir, address, origin, add.http, add.listen, countCores(b.serverCores()), add.location, add.cache))
	if err != nil {
		return nil, "", err
	}
	server, err := b.start(ctx, accepts(address), "nginx", "-p", b.dir, "-c", config)
	return server, address, err
}
