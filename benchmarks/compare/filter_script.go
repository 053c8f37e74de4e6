package main

import (
	"context"
	"errors"
	"fmt"
)

// The README's filter chooses the instances of the client's zone. The peers do the same in their own scripts. They
// have the instances in a variable, so unlike a node they pay for no lookup.

const nearScript = `/* edgecache {name: near, kind: filter, needs: {headers: [x-zone]}} */
export const cacheable = %t;
export function filter(instances, request) {
  const zone = request.headers["x-zone"];
  const near = instances.filter((instance) => instance.zone === zone);
  return near.length > 0 ? near : instances;
}`

// nearInPeer returns the same for njs and workerd, as a function. The arrays that njs preloads have no methods.
const nearInPeer = `function near(instances, zone) {
	const near = Array.prototype.filter.call(instances, (i) => i.zone === zone && i.health === "passing");
	return near.map((i) => i.address + ":" + i.port + "\n").join("");
}
`

const nearInNJS = nearInPeer + `function run(r) { r.return(200, near(services[r.uri.slice(%d)], r.headersIn["X-Zone"])); }
export default { run };`

const nearInWorkerd = nearInPeer + `const services = %s;
export default { fetch(request) { return new Response(near(services[new URL(request.url).pathname.slice(%d)], request.headers.get("x-zone"))); } };`

const nearInLua = `local services, concat, sub = require("cjson").decode([==[%s]==]), table.concat, string.sub
return function()
	local instances, zone, near, n = services[sub(ngx.var.uri, %d + 1)], ngx.var.http_x_zone, {}, 0
	for at = 1, #instances do
		local i = instances[at]
		if i.zone == zone and i.health == "passing" then
			n = n + 1
			near[n] = i.address .. ":" .. i.port .. "\n"
		end
	end
	local body = concat(near)
	ngx.header.content_length = #body
	ngx.print(body)
end`

func scriptFilterFigures() []figure {
	used := lookups{services: usualServices, instances: 100, values: allZones, header: "X-Zone", query: "?view=addresses"}
	one, services, values := used, used, used
	one.services, one.values, services.values, values.services = 1, 1, 1, 1
	alike := one.scripted(true, "one service, one value")
	return []figure{
		costsAtMost("filter/services", "a cacheable script that is asked about 50 services in turn against one service", 1.1, against(services.scripted(true, "edgecache"), alike)),
		costsAtMost("filter/values", "the same with 12 values of a header against one value", 1.1, against(values.scripted(true, "edgecache"), alike)),
		{"filter/nginx", "the same with both against nginx with Lua or njs", "", nil, against(used.scripted(true, "edgecache"), used.lua, used.njs).withRanking()},
		{"filter/nginx-run", "the same if the script runs for each request", "", nil, against(used.scripted(false, "edgecache"), used.lua, used.njs).withRanking()},
		costsAtMost("filter/workerd-run", "the same against workerd", 1, against(used.scripted(false, "edgecache"), used.workerd)),
	}
}

// scripted starts a node whose rounds note how often the script has run.
func (l lookups) scripted(cacheable bool, side string) starter {
	return func(ctx context.Context, b *bench) (*entrant, error) {
		path, err := b.write("near.js", fmt.Sprintf(nearScript, cacheable))
		if err != nil {
			return nil, err
		}
		n, err := l.startNode(ctx, b, fmt.Sprintf("filters: [{name: near, plugin: %q}]", path))
		if err != nil {
			return nil, err
		}
		e, err := l.enter(b, side, n.process, n.data, onlyNear, fewConnections)
		e.node, e.watch = n, func() (verdict, error) {
			calls, err := n.growth(`edgecache_plugins_calls_total{plugin="near"}`)
			return func(answers float64) (string, error) {
				ran, err := calls()
				return fmt.Sprintf("the script runs for %.0f %% of the requests", 100*ran/answers), errors.Join(err, l.check(n.data, onlyNear))
			}, err
		}
		return e, err
	}
}

func (l lookups) njs(ctx context.Context, b *bench) (*entrant, error) {
	services, err := b.write("services.json", l.byName())
	if err != nil {
		return nil, err
	}
	servers := "js_preload_object " + services + "; server { listen 127.0.0.1:%[1]s; location / { js_content task.run; } }"
	server, bases, err := njs.start(ctx, b, noOrigin, fmt.Sprintf(nearInNJS, len(servicesPath)), servers, 1)
	if err != nil {
		return nil, err
	}
	return l.enter(b, "njs", server, bases[0], onlyNear, fewConnections)
}

func (l lookups) lua(ctx context.Context, b *bench) (*entrant, error) {
	const servers = `server { listen 127.0.0.1:%[1]s; location / { content_by_lua_block { require("task")() } } }`
	server, bases, err := lua.start(ctx, b, noOrigin, fmt.Sprintf(nearInLua, l.byName(), len(servicesPath)), servers, 1)
	if err != nil {
		return nil, err
	}
	return l.enter(b, "Lua", server, bases[0], onlyNear, fewConnections)
}

func (l lookups) workerd(ctx context.Context, b *bench) (*entrant, error) {
	server, base, err := b.startWorkerd(ctx, noOrigin, func(string) map[string]string {
		return map[string]string{"main.js": fmt.Sprintf(nearInWorkerd, l.byName(), len(servicesPath)), "setup.js": "", "task.js": "", "settings.json": "{}"}
	})
	if err != nil {
		return nil, err
	}
	return l.enter(b, "workerd", server, base, onlyNear, fewConnections)
}

// noOrigin completes the configuration of a server that asks none.
const noOrigin = "127.0.0.1:1"
