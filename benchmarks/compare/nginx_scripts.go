package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/edgecache/edgecache/registry/registrytest"
)

// A language is one in which nginx runs scripts.
type language struct {
	modules  []string // their files
	packages string   // of Debian
	file     string   // of the script, which the configuration knows as task
	imports  string   // the directives that load it once, with a verb for its folder
}

// nginxModules is where Debian has them.
const nginxModules = "/usr/lib/nginx/modules/"

var (
	njs = language{[]string{cmp.Or(os.Getenv("NGINX_JS_MODULE"), nginxModules+"ngx_http_js_module.so")}, "libnginx-mod-http-js",
		"task.js", "js_import task from %s/task.js;"}
	// Lua is set up as its manual advises: the code is in a module, which the master loads, so LuaJIT compiles it once.
	lua = language{[]string{nginxModules + "ndk_http_module.so", nginxModules + "ngx_http_lua_module.so"}, "libnginx-mod-http-lua and lua-cjson",
		"task.lua", `lua_package_path "%s/?.lua;;"; init_by_lua_block { require("task") }`}
)

// start runs nginx with a script and some servers, whose directives have a verb for each port. It returns their URLs.
func (l language) start(ctx context.Context, b *bench, origin, script, servers string, count int) (_ *process, bases []string, _ error) {
	var load strings.Builder
	for _, module := range l.modules {
		if _, err := os.Stat(module); err != nil {
			return nil, nil, missing(filepath.Base(module), "scripts/install/peers installs "+l.packages)
		}
		fmt.Fprintf(&load, "load_module %s;", module)
	}
	if _, err := b.write(l.file, script); err != nil {
		return nil, nil, err
	}
	ports, err := registrytest.FreePorts(count)
	if err != nil {
		return nil, nil, err
	}
	var verbs []any
	for _, port := range ports {
		verbs, bases = append(verbs, port), append(bases, "http://127.0.0.1:"+port)
	}
	server, _, err := b.startNginx(ctx, origin, "", nginxPlain.directives+fmt.Sprintf(l.imports, b.dir)+fmt.Sprintf(servers, verbs...), load.String())
	return server, bases, err
}
