package main

import (
	"context"
	"fmt"
)

// njsScript does the tasks with the nginx module's own means, subrequests and a body filter. njs keeps
// nothing between requests, so it imports the key for each.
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
function forward(r) { r.internalRedirect("@cached"); }
async function valid(authorization) {
	const parts = authorization.slice("Bearer ".length).split(".");
	const algorithm = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" };
	const key = await crypto.subtle.importKey("spki", Buffer.from(%q, "base64"), algorithm, false, ["verify"]);
	const signed = await crypto.subtle.verify(algorithm, key, Buffer.from(parts[2], "base64url"), parts[0] + "." + parts[1]);
	const claims = signed && JSON.parse(Buffer.from(parts[1], "base64url").toString());
	return signed && Date.now() / 1000 < claims.exp && claims.iss === %q && claims.aud === %q;
}
async function guard(r) {
	const allowed = await valid(r.headersIn.Authorization);
	if (allowed) forward(r); else r.return(401);
}
async function verdict(r) {
	const allowed = await valid(r.headersIn.Authorization);
	r.return(allowed ? 200 : 401, "");
}
export default { redirect, edit, join, filterBody, filterHead, forward, guard, verdict };
`

// scriptedProxy has $uri in the key, because the $request_uri of a subrequest is that of its parent.
const scriptedProxy = `
	proxy_http_version 1.1;
	proxy_set_header Connection "";
	proxy_cache_key $server_port$uri$is_args$args;
	proxy_cache_valid 200 301 1h;`

// njsServers join the block http of nginxConfig. The third server keeps what the first one answers, and the last one
// keeps its verdicts on tokens.
const njsServers = scriptedProxy + `
	server {
		listen 127.0.0.1:%[1]s;
		location = /old { js_content task.redirect; }
		location /edited { js_content task.edit; }
		location = /verdict { js_content task.verdict; }
		location = /joined { js_content task.join; }
		location /services/ { internal; proxy_pass http://origin; proxy_cache edge; }
	}
	server {
		listen 127.0.0.1:%[2]s;
		location = /edited { proxy_pass http://origin/services/web; proxy_cache edge; js_header_filter task.filterHead; js_body_filter task.filterBody; }
	}
	server {
		listen 127.0.0.1:%[3]s;
		location / { proxy_pass http://127.0.0.1:%[1]s; proxy_cache edge; }
	}
	server {
		listen 127.0.0.1:%[4]s;
		location / { js_content task.forward; }
		location @cached { proxy_pass http://origin; proxy_cache edge; }
	}
	server {
		listen 127.0.0.1:%[5]s;
		location / { js_content task.guard; }
		location @cached { proxy_pass http://origin; proxy_cache edge; }
	}
	server {
		listen 127.0.0.1:%[6]s;
		location / { auth_request /verdict; proxy_pass http://origin; proxy_cache edge; }
		location = /verdict { internal; proxy_pass http://127.0.0.1:%[1]s; proxy_cache edge; proxy_cache_key $http_authorization; }
	}
`

// A scriptSetting is one of njsServers, or of luaServers.
type scriptSetting struct {
	name   string
	server int
}

var (
	njsContent     = scriptSetting{"njs", 0}
	njsFilter      = scriptSetting{"njs, body filter", 1}
	njsCached      = scriptSetting{"proxy_cache before njs", 2}
	njsForward     = scriptSetting{"njs", 3}
	njsGuard       = scriptSetting{"njs", 4}
	njsGuardCached = scriptSetting{"auth_request and proxy_cache before njs", 5}
)

func (t task) njs(setting scriptSetting) starter {
	return func(ctx context.Context, b *bench) (*entrant, error) {
		return t.startNginx(ctx, b, njs, fmt.Sprintf(njsScript, issuerSPKI(), issuer, audience), njsServers, 6, setting)
	}
}
