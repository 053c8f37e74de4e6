package registry_test

import (
	"errors"
	"go/build"
	"io/fs"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

const module = "github.com/edgecache/edgecache/"

// TestImportsPointDownward checks which packages import each other. Package
// registry imports none of the others. cache, http, the adapters and so on
// import registry and their own subpackages. Only cmd may import all of them.
// The test reads the sources instead of calling `go list`, so that `go test`
// does not return a cached result after a source has changed.
func TestImportsPointDownward(t *testing.T) {
	testkit.WithoutRace(t)
	found := 0
	err := filepath.WalkDir("..", func(dir string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.IsDir() {
			return err
		}
		if name := entry.Name(); name == "testdata" || name != ".." && strings.HasPrefix(name, ".") {
			return filepath.SkipDir
		}
		pkg, err := build.ImportDir(dir, 0)
		if err != nil {
			if _, none := errors.AsType[*build.NoGoError](err); none {
				return nil
			}
			return err
		}
		found++
		name, err := filepath.Rel("..", dir)
		if err != nil {
			return err
		}
		for _, path := range pkg.Imports { // imports of tests do not count
			if dep, ours := strings.CutPrefix(path, module); ours && !mayImport(filepath.ToSlash(name), dep) {
				t.Errorf("%s imports %s", name, dep)
			}
		}
		return nil
	})
	if err != nil || found < 2 {
		t.Fatalf("%d packages found, %v", found, err)
	}
}

// tools are small packages that every other package may import.
var tools = []string{"boottime", "origin", "strictyaml", "textfile"}

// shared are the packages below registry that every adapter may import.
var shared = []string{"registry/agentcard", "registry/feed", "registry/fetch", "registry/jsonfields", "registry/serverjson", "registry/targets"}

// floors has the level of each package below plugins. A package may import only
// those of lower levels, so filters and adapters know nothing of each other.
var floors = map[string]int{"plugins/fuel": 0, "plugins/guest": 1, "plugins/internal/calls": 2, "plugins/internal/handler": 3,
	"plugins/filter": 4, "plugins/adapter": 4, "plugins": 5}

// program is the folder of what only the command uses. The compiler keeps all other packages from it.
const program = "cmd/edgecache/internal/"

// isRule reports whether a package is the one home of a rule, which every package but registry may use.
func isRule(pkg string) bool {
	return strings.HasPrefix(pkg, "internal/") && !strings.HasPrefix(pkg, "internal/testkit")
}

// isPartOfTheProgram reports whether a package is a server or a part of the fleet. Like the parts at
// the top, these leave it to the node to connect them.
func isPartOfTheProgram(pkg string) bool {
	name, _, _ := strings.Cut(strings.TrimPrefix(pkg, program), "/")
	return strings.HasPrefix(pkg, program) && slices.Contains([]string{"acme", "fleet", "mirror", "nacos", "rollout"}, name)
}

// mayImport reports whether a package may import another of ours.
func mayImport(pkg, dep string) bool {
	row, rest, _ := strings.Cut(pkg, "/")
	if isPartOfTheProgram(pkg) {
		protocols := []string{"registry", "registry/nacos/rpc", "gossip/protocol"}
		return isRule(dep) || isPartOfTheProgram(dep) || slices.Contains(slices.Concat(protocols, shared, tools), dep)
	}
	switch row {
	case "cmd":
		return true
	case "wasm-examples": // guests
		return dep == "pdk/go" || strings.HasPrefix(dep, "pdk/go/")
	case "pdk": // authors of plugins copy the kits, so these must not need other packages
		return strings.HasPrefix(pkg, "pdk/go/adapter") && strings.HasPrefix(dep, "pdk/go/adapter")
	case "benchmarks":
		return !strings.HasPrefix(dep, "cmd/")
	}
	if slices.Contains(tools, row) {
		return row == "strictyaml" && slices.Contains([]string{"registry", "textfile", "internal/base/suggest", "internal/base/units"}, dep)
	}
	switch {
	case isRule(dep): // what is below client are modules of their own, which must build with other versions of this one
		return pkg != "registry" && !strings.HasPrefix(pkg, "client/")
	case strings.HasPrefix(dep, "registry/internal/"): // what adapters and feeds share
		return row == "registry" && rest != ""
	case dep == "internal/testkit": // only for packages that serve tests
		return strings.HasSuffix(pkg, "test") || strings.HasPrefix(pkg, "internal/testkit/")
	case dep == "docs": // the OpenAPI file
		return pkg == "http"
	case dep == "wasm-examples": // the files of the built-in plugins
		return pkg == "plugins/builtin"
	case row == "internal":
		return dep == "registry" || slices.Contains(tools, dep)
	}
	if floor, ok := floors[dep]; ok && row == "plugins" {
		return floor < floors[pkg]
	}
	if pkg == "plugins/adapter" && dep == "registry/fetch" { // it is an adapter, too
		return true
	}
	own := row
	if row == "client" && rest != "" { // what connects the client to other libraries
		return dep == "client" || dep == "registry"
	}
	if pkg == "http/face/facetest" { // it runs a node for tests
		return true
	}
	if pkg == "http/mcp/internal/endpoint" && dep == "http/internal/toolsearch" { // the answers of searches
		return true
	}
	if strings.HasPrefix(pkg, "http/internal/") && dep == "http/internal/problem" { // the parts of http fail with problems
		return true
	}
	if row == "http" && rest != "" { // a face knows the seam, and no other part of http
		return dep == "registry" || strings.HasPrefix(dep, pkg+"/") || dep == "http/face" && rest != "face" || slices.Contains(shared, dep)
	}
	if row == "registry" {
		if rest == "" {
			return false
		}
		kind, feed, _ := strings.Cut(rest, "/")
		if kind == "feed" {
			kind += "/" + strings.SplitN(feed, "/", 2)[0]
		}
		own = row + "/" + kind
		if slices.Contains(shared, dep) || strings.HasSuffix(rest, "test") && dep == "registry/registrytest" {
			return true
		}
	}
	return dep == "registry" || slices.Contains(tools, dep) || strings.HasPrefix(dep, own+"/")
}

func TestRulesOfImports(t *testing.T) {
	for _, rule := range []struct {
		pkg, dep string
		want     bool
	}{
		{"cache", "registry", true}, {"cache", "http", false}, {"cache", "registry/fetch", false}, {"cache", "registry/registrytest", false},
		{"registry", "registry/fetch", false}, {"registry/consul", "registry", true}, {"registry/consul", "registry/fetch", true},
		{"registry/consul", "registry/file", false}, {"registry/feed/nats", "registry/feed/kafka", false}, {"registry/feed/nats", "registry/feed", true}, {"plugins", "plugins/fuel", true},
		{"plugins/filter", "plugins/guest", true}, {"plugins/filter", "plugins/adapter", false}, {"plugins/guest", "plugins", false},
		{"cache", "boottime", true}, {"registry", "boottime", false}, {"textfile", "cache", false}, {"strictyaml", "textfile", true}, {"textfile", "registry", false},
		{"gossip/simulator", "gossip/protocol", true}, {"http", "cmd/edgecache", false}, {"cmd/edgecache", "http", true},
		{"benchmarks", "cache", true}, {"pdk/go", "registry", false}, {"wasm-examples/zone-affinity/go", "pdk/go", true}, {"wasm-examples/zone-affinity/go", "registry", false},
		{"http", "http/face", true}, {"http/mcp", "http/face", true}, {"http/mcp", "http", false}, {"http/mcp", "http/a2a", false}, {"http/face", "http", false},
		{"http/internal/auth", "http/internal/problem", true}, {"http/internal/problem", "http/internal/auth", false}, {"http/mcp", "http/internal/auth", false},
		{"http/mcp", "registry/serverjson", true}, {"http/mcp", "registry/mcp", false}, {"registry/nacos", "registry/agentcard", true},
		{"registry/mcp/mcptest", "registry/registrytest", true}, {"registry/mcp", "registry/registrytest", false},
		{"cache", "internal/base/retry", true}, {"registry", "internal/base/retry", false}, {"internal/base/retry", "cache", false}, {"http/internal/expr", "registry", true},
		{program + "node", "http", true}, {"http", program + "node", false}, {"cache", program + "mirror/server", false}, {"cache", "internal/testkit", false},
		{program + "mirror/server", "mirror", true}, {program + "mirror/server", "cache", false}, {program + "fleet/link", program + "config", false},
		{"plugins/builtin", "wasm-examples", true}, {"plugins/guest", "wasm-examples", false},
		{"cache", "cache/internal/health", true}, {"cache/internal/health", "cache", false}, {"cache/internal/ratelimit", "http", false},
		{"cache/internal/generation", "registry", true}, {"cache/internal/subscription", "cache", false},
		{"client", "registry", true}, {"client", "cache", false}, {"client/grpcresolver", "client", true}, {"client/grpcresolver", "internal/base/retry", false},
	} {
		if got := mayImport(rule.pkg, rule.dep); got != rule.want {
			t.Errorf("%s may import %s: %v, want %v", rule.pkg, rule.dep, got, rule.want)
		}
	}
}

func TestRegistryNeedsTheStandardLibraryOnly(t *testing.T) {
	out, err := exec.Command("go", "list", "-deps", "-f", "{{.ImportPath}} {{.Standard}}", ".").Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	for line := range strings.Lines(string(out)) {
		path, standard, _ := strings.Cut(strings.TrimSpace(line), " ")
		if path == "net/http" || standard == "false" && path != module+"registry" {
			t.Errorf("registry depends on %s", path)
		}
	}
}
