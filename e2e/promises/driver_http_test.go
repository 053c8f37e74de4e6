//go:build linux

package promises_test

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/edgecache/edgecache/internal/testkit"
)

// A respond makes the body for a request from the addresses of all names. nil is 404.
type respond func(req *http.Request, addresses map[string]string) any

// A private is a body that the registry marks as meant for one client.
type private string

// serve starts a registry in memory that answers JSON.
func serve(r *run, body respond, entry func(w way) object) *server {
	var mu sync.Mutex // protects the two variables below
	addresses, refuses := map[string]string{}, false
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		mu.Lock()
		held, refused := maps.Clone(addresses), refuses
		mu.Unlock()
		if refused {
			http.Error(w, "these credentials are withdrawn", http.StatusUnauthorized)
			return
		}
		answer := body(req, held)
		switch a := answer.(type) {
		case nil:
			http.NotFound(w, req)
			return
		case http.HandlerFunc:
			a(w, req)
			return
		case private:
			w.Header().Set("Cache-Control", "private")
		case object:
			if r.shape == small {
				answer = with(a, object{"metadata": object{"padding": strings.Repeat("x", padding)}})
			}
		}
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w, text(answer)) // the node may be gone
	}))
	r.t.Cleanup(web.Close)
	locked := func(change func()) {
		mu.Lock()
		defer mu.Unlock()
		change()
	}
	return &server{
		addresses: []string{web.Listener.Addr().String()}, entry: entry,
		put: func(name, address string) error {
			locked(func() { addresses[name] = address })
			return nil
		},
		reset:  func() { locked(func() { clear(addresses) }) },
		refuse: func(on bool) { locked(func() { refuses = on }) },
	}
}

func record(name, address string) object {
	return object{"name": name, "instances": []object{{"id": "one", "address": address, "port": 80}}}
}

func records(addresses map[string]string) []object {
	all := []object{}
	for _, name := range slices.Sorted(maps.Keys(addresses)) {
		all = append(all, record(name, addresses[name]))
	}
	return all
}

func respondWithRecords(req *http.Request, addresses map[string]string) any {
	name, one := strings.CutPrefix(req.URL.Path, "/services/")
	switch {
	case !one:
		return records(addresses)
	case addresses[name] == "":
		return nil
	}
	return record(name, addresses[name])
}

func openHTTPJSON(r *run) *server {
	return serve(r, respondWithRecords, func(w way) object {
		return object{"address": w.url(), "token": w.secret, "path": "/services/{name}", "list": "/services"}
	})
}

func openPolledJSON(r *run) *server {
	return serve(r, respondWithRecords, func(w way) object {
		return object{"address": w.url(), "token": w.secret, "list": "/services", "poll": poll.String()}
	})
}

// openMerge unites a polled registry with a file, which adds an instance that never
// changes to one name.
func openMerge(r *run) *server {
	s := openPolledJSON(r)
	entry := s.entry
	s.entry = func(w way) object { return with(entry(w), object{"type": "httpjson"}) }
	s.beside = object{"type": "file", "path": testkit.Files(r.t, "beside.json", text(object{"services": []object{record(names[0], "127.0.0.3")}}))}
	return s
}

func openWASM(r *run) *server { return serveWASM(r, object{"poll_ms": poll.Milliseconds()}) }

// openUnpolledWASM configures an adapter that can poll so that it does not.
func openUnpolledWASM(r *run) *server { return serveWASM(r, object{"lookup": "{url}/services/{name}"}) }

// openListedWASM configures it so that each lookup downloads the list.
func openListedWASM(r *run) *server { return serveWASM(r, object{}) }

// serveWASM takes the adapter in Rust, because each node would compile one in Go for
// seconds.
func serveWASM(r *run, config object) *server {
	dir, plugin := r.t.TempDir(), object{"plugin": "builtin:json-over-http"}
	return serve(r, respondWithRecords, func(w way) object {
		file := filepath.Join(dir, w.secret[len(w.secret)-1:])
		testkit.WriteFile(r.t, file, w.secret)
		return with(plugin, object{"allow": []string{w.url()}, "poll": poll.String(), "secrets": object{"key": object{"file": file}},
			"config": with(config, object{"url": w.url(), "list": "{url}/services", "instances": "/instances",
				"headers": object{"Authorization": "Bearer ${secret.key}"}})})
	})
}

const pollingScript = `/* edgecache {name: polls, kind: adapter} */
export async function poll() {
  const response = await fetch(config.url + "/services", { headers: { authorization: "Bearer ${secret.key}" } });
  if (!response.ok) throw new Error("status " + response.status);
  return response.json();
}`

// openScript configures an adapter without a lookup, like that of the README.
func openScript(r *run) *server {
	s, script := openWASM(r), testkit.Files(r.t, "polls.js", pollingScript)
	entry := s.entry
	s.entry = func(w way) object { return with(entry(w), object{"plugin": script, "config": object{"url": w.url()}}) }
	return s
}

func card(name, address string) object {
	return object{"protocolVersion": "0.3.0", "name": name, "description": address, "version": "1", "url": "http://" + address + "/", "preferredTransport": "JSONRPC"}
}

// configured returns an entry for each name that a case may write.
func (r *run) configured(entry func(name string) object) (all []object) {
	for _, colour := range r.colours() {
		for _, name := range append(r.steady(), names...) {
			all = append(all, with(entry(colour+name), object{"name": colour + name}))
		}
	}
	return all
}

func openA2A(r *run) *server {
	return serve(r, func(req *http.Request, addresses map[string]string) any {
		if name := strings.TrimSuffix(req.URL.Path[1:], ".json"); addresses[name] != "" {
			return card(name, addresses[name])
		}
		return nil
	}, func(w way) object {
		return object{"agents": r.configured(func(name string) object {
			return object{"url": fmt.Sprintf("http://edgecache:%s@%s/%s.json", w.secret, w.addresses[0], name)}
		})}
	})
}

func openTools(r *run) *server {
	return serve(r, func(req *http.Request, addresses map[string]string) any {
		var call struct {
			ID     any
			Method string
		}
		address := addresses[req.URL.Path[1:]]
		if err := json.NewDecoder(req.Body).Decode(&call); err != nil || address == "" {
			return nil
		}
		result := object{"supportedVersions": []string{"2026-07-28"}, "capabilities": object{"tools": object{}}}
		if call.Method == "tools/list" {
			result = object{"cacheScope": "public", "tools": []object{{"name": "work", "description": address, "inputSchema": object{"type": "object"}}}}
		}
		return object{"jsonrpc": "2.0", "id": call.ID, "result": result}
	}, func(w way) object {
		return object{"servers": r.configured(func(name string) object {
			return object{"url": w.url() + "/" + name, "headers": object{"Authorization": "Bearer " + w.secret}}
		})}
	})
}

func openNacosAgents(r *run) *server { return serveNacos(r, "a2a", "agentName", card) }

func openNacosServers(r *run) *server {
	return serveNacos(r, "mcp", "mcpName", func(name, address string) object {
		return object{"name": name, "description": address, "version": "1", "protocol": "mcp-streamable",
			"backendEndpoints": []object{{"address": address, "port": 80, "path": "/mcp"}}}
	})
}

// serveNacos answers like the admin API of Nacos 3.1 for MCP servers or agents,
// which nacostest lacks.
func serveNacos(r *run, api, parameter string, describe func(name, address string) object) *server {
	return serve(r, func(req *http.Request, addresses map[string]string) any {
		name := req.FormValue(parameter) + req.FormValue("mcpId")
		switch rest := strings.TrimPrefix(req.URL.Path, "/nacos/v3/admin/ai/"+api); {
		case rest == "/list":
			items := []object{}
			for _, name := range slices.Sorted(maps.Keys(addresses)) {
				items = append(items, object{"id": name, "name": name})
			}
			return object{"code": 0, "data": object{"totalCount": len(items), "pageItems": items}}
		case addresses[name] == "":
		case rest == "/version/list":
			return object{"code": 0, "data": []object{{"version": "1", "latest": true}}}
		case rest == "":
			return object{"code": 0, "data": describe(name, addresses[name])}
		}
		return nil
	}, func(w way) object { return object{"address": w.url(), "transport": "http", "poll": poll.String()} })
}

// with returns the keys of both objects. Those of the second win.
func with(a, b object) object {
	all := maps.Clone(a)
	maps.Copy(all, b)
	return all
}
