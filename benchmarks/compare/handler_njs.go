package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/edgecache/edgecache/registry/registrytest"
)

// njsModule is where Debian has the module. NGINX_JS_MODULE names another file.
const njsModule = "/usr/lib/nginx/modules/ngx_http_js_module.so"

// njsScript does the tasks with the nginx module's own means, subrequests and a body filter.
const njsScript = `
function redirect(r) { r.return(301, "/new" + r.variables.is_args + r.variables.args); }
function send(r, value) {
	r.headersOut["Content-Type"] = "application/json";
	r.return(200, JSON.stringify(value));
}
function edited(text) {
	const service = JSON.parse(text);
	service.name = "edited";
	return service;
}
function edit(r) {
	r.subrequest("/services/web", (reply) => reply.status === 200 ? send(r, edited(reply.responseText)) : r.return(reply.status));
}
async function join(r) {
	const parts = await Promise.all([r.subrequest("/services/web"), r.subrequest("/services/db")]);
	const failed = parts.find((part) => part.status !== 200);
	if (failed) return r.return(failed.status);
	send(r, { web: JSON.parse(parts[0].responseText), db: JSON.parse(parts[1].responseText) });
}
let body = "";
function filterBody(r, data, flags) {
	body += data;
	if (flags.last) r.sendBuffer(JSON.stringify(edited(body)), flags);
}
function filterHead(r) { delete r.headersOut["Content-Length"]; }
export default { redirect, edit, join, filterBody, filterHead };
`

// njsServers join the block http of nginxConfig. The key has $uri, because the $request_uri of a subrequest is that
// of its parent. The last server keeps what the first one answers.
const njsServers = `js_import task from %[1]s;
	proxy_http_version 1.1;
	proxy_set_header Connection "";
	proxy_cache_key $server_port$uri$is_args$args;
	proxy_cache_valid 200 301 1h;
	server {
		listen 127.0.0.1:%[2]s;
		location = /old { js_content task.redirect; }
		location = /edited { js_content task.edit; }
		location = /joined { js_content task.join; }
		location /services/ { internal; proxy_pass http://origin; proxy_cache edge; }
	}
	server {
		listen 127.0.0.1:%[3]s;
		location = /edited { proxy_pass http://origin/services/web; proxy_cache edge; js_header_filter task.filterHead; js_body_filter task.filterBody; }
	}
	server {
		listen 127.0.0.1:%[4]s;
		location / { proxy_pass http://127.0.0.1:%[2]s; proxy_cache edge; }
	}
`

// An njsSetting is one of njsServers.
type njsSetting struct {
	name   string
	server int
}

var (
	njsContent = njsSetting{"njs", 0}
	njsFilter  = njsSetting{"njs, body filter", 1}
	njsCached  = njsSetting{"proxy_cache before njs", 2}
)

func (t task) nginx(setting njsSetting) starter {
	return func(ctx context.Context, b *bench) (*entrant, error) {
		module := cmp.Or(os.Getenv("NGINX_JS_MODULE"), njsModule)
		if _, err := os.Stat(module); err != nil {
			return nil, missing(filepath.Base(module), "scripts/install/peers installs libnginx-mod-http-js")
		}
		o, err := b.newQuickOrigin(`"1"`)
		if err != nil {
			return nil, err
		}
		script, err := b.write("task.js", njsScript)
		if err != nil {
			return nil, err
		}
		ports, err := registrytest.FreePorts(3)
		if err != nil {
			return nil, err
		}
		servers := fmt.Sprintf(njsServers, script, ports[0], ports[1], ports[2])
		server, _, err := b.startNginx(ctx, o.address, "", nginxPlain.directives+servers, "load_module "+module+";")
		if err != nil {
			return nil, err
		}
		url := "http://127.0.0.1:" + ports[setting.server] + t.path
		return t.checked(wrkLoad{url: url, connections: t.conns}.entrant(b, setting.name, server), o, url, "")
	}
}
