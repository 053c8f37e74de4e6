package main

import "context"

// luaScript does the tasks of njsScript with subrequests and a body filter. Debian has no library with which it could check a token.
const luaScript = `
local cjson = require("cjson")
local decode, encode = cjson.decode, cjson.encode
local task = {}
local function send(value)
	local body = encode(value)
	ngx.header.content_type, ngx.header.content_length = "application/json", #body
	ngx.print(body)
end
local function edited(text)
	local service = decode(text)
	service.name = "edited"
	return service
end
function task.redirect() return ngx.redirect("/new" .. ngx.var.is_args .. (ngx.var.args or ""), 301) end
function task.edit()
	local reply = ngx.location.capture("/services/web")
	if reply.status ~= 200 then return ngx.exit(reply.status) end
	send(edited(reply.body))
end
function task.join()
	local web, db = ngx.location.capture_multi({ { "/services/web" }, { "/services/db" } })
	if web.status ~= 200 then return ngx.exit(web.status) end
	if db.status ~= 200 then return ngx.exit(db.status) end
	send({ web = decode(web.body), db = decode(db.body) })
end
function task.filter_head() ngx.header.content_length = nil end
function task.filter_body()
	local ctx = ngx.ctx
	ctx.body = (ctx.body or "") .. ngx.arg[1]
	ngx.arg[1] = ngx.arg[2] and encode(edited(ctx.body)) or nil
end
function task.forward() end
return task
`

// luaServers are like the first, the second and the fourth of njsServers.
const luaServers = scriptedProxy + `
	server {
		listen 127.0.0.1:%[1]s;
		location = /old { rewrite_by_lua_block { require("task").redirect() } }
		location /edited { content_by_lua_block { require("task").edit() } }
		location = /joined { content_by_lua_block { require("task").join() } }
		location /services/ { internal; proxy_pass http://origin; proxy_cache edge; }
	}
	server {
		listen 127.0.0.1:%[2]s;
		location = /edited {
			proxy_pass http://origin/services/web;
			proxy_cache edge;
			header_filter_by_lua_block { require("task").filter_head() }
			body_filter_by_lua_block { require("task").filter_body() }
		}
	}
	server {
		listen 127.0.0.1:%[3]s;
		location / { access_by_lua_block { require("task").forward() } proxy_pass http://origin; proxy_cache edge; }
	}
`

var (
	luaContent = scriptSetting{"Lua", 0}
	luaFilter  = scriptSetting{"Lua, body filter", 1}
	luaForward = scriptSetting{"Lua", 2}
)

func (t task) lua(setting scriptSetting) starter {
	return func(ctx context.Context, b *bench) (*entrant, error) {
		return t.startNginx(ctx, b, lua, luaScript, luaServers, 3, setting)
	}
}
