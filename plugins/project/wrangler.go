package project

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"github.com/pelletier/go-toml/v2"
	"github.com/tailscale/hujson"

	"github.com/edgecache/edgecache/internal/base/textfile"
)

// ErrNoMain says that Wrangler's file describes no Worker, as that of a static site does.
var ErrNoMain = errors.New("main: missing; the Worker's entry expected, such as src/index.ts")

// A Binding is a part of Cloudflare's platform that a Worker expects in `env`.
type Binding struct {
	Name string
	Kind string // the key of Wrangler's file, such as d1_databases
}

// IsReadable reports whether one of the node's own bindings, which have `get` and `fetch`, can stand in.
func (b Binding) IsReadable() bool {
	return slices.Contains([]string{"kv_namespaces", "services", "vpc_services", "assets", "secrets_store_secrets"}, b.Kind)
}

// inherited has those keys that an environment takes from the top level, of the ones that matter here.
// Variables, secrets and most bindings are not among them.
var inherited = strings.Fields("main alias tsconfig jsx_factory jsx_fragment rules keep_names minify no_bundle compatibility_date compatibility_flags " +
	"build route routes triggers limits cache assets site wasm_modules text_blobs data_blobs logfwdr")

func readWrangler(file, environment string) (*Project, error) {
	text, err := textfile.Read(file)
	if err != nil {
		return nil, err
	}
	p, err := parseWrangler(file, text, environment)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return p, nil
}

func parseWrangler(file string, text []byte, environment string) (*Project, error) {
	top, err := decode(file, text)
	if err != nil {
		return nil, err
	}
	keys, err := inEnvironment(top, environment)
	if err != nil {
		return nil, err
	}
	var said struct {
		Main    string
		Vars    map[string]any
		Secrets struct{ Required []string }
		Build   struct{ Command string }
		Route   any
		Routes  []any
		Date    string   `json:"compatibility_date"`
		Flags   []string `json:"compatibility_flags"`
	}
	p := &Project{Dir: filepath.Dir(file), File: file, Bindings: bindingsOf(keys)}
	if err := cmp.Or(convert(keys, &said), convert(keys, &p.bundling)); err != nil {
		return nil, err
	}
	if said.Main == "" {
		return nil, ErrNoMain
	}
	p.Name, _ = top["name"].(string)
	p.Entry, p.Vars, p.Secrets, p.Command = withSuffix(p.path(said.Main)), said.Vars, said.Secrets.Required, said.Build.Command
	p.HasProcess, p.Ignored = hasNodeCompat(said.Date, said.Flags), p.ignoredIn(top, keys, environment, said.Flags)
	for _, route := range append(said.Routes, said.Route) {
		if pattern, ok := route.(string); ok {
			p.Routes = append(p.Routes, pattern)
		}
		p.Routes = append(p.Routes, textsUnder("pattern", route)...)
	}
	return p, nil
}

// withSuffix completes the path of an entry as esbuild does for Wrangler.
func withSuffix(entry string) string {
	for _, stem := range []string{entry, filepath.Join(entry, "index")} {
		for _, suffix := range []string{"", ".tsx", ".ts", ".jsx", ".js"} {
			if isFile(stem + suffix) {
				return stem + suffix
			}
		}
	}
	return entry
}

// nodeFlags are the compatibility flags that the node follows.
var nodeFlags = []string{"nodejs_compat", "nodejs_compat_v2", "nodejs_compat_populate_process_env", "no_nodejs_compat", "no_nodejs_compat_v2"}

// hasNodeCompat reports whether Cloudflare gives a Worker the globals of Node.js. Since that date, it does so by default.
func hasNodeCompat(date string, flags []string) bool {
	byDefault := date >= "2026-08-04" && !slices.Contains(flags, "no_nodejs_compat")
	return byDefault || slices.Contains(flags, "nodejs_compat") || slices.Contains(flags, "nodejs_compat_v2")
}

// decode reads TOML, or JSON with comments and trailing commas.
func decode(file string, text []byte) (keys map[string]any, err error) {
	if filepath.Ext(file) == ".toml" {
		err = toml.Unmarshal(text, &keys)
		if wrong, ok := errors.AsType[*toml.DecodeError](err); ok {
			line, _ := wrong.Position()
			err = fmt.Errorf("line %d: %w", line, err)
		}
		return keys, err
	}
	if text, err = hujson.Standardize(append(slices.Clip(text), '\n')); err != nil { // a last comment needs its line break
		return nil, err
	}
	err = convert(json.RawMessage(text), &keys)
	return keys, err
}

// convert goes through JSON, so that all formats give the same types.
func convert(from, to any) error {
	text, err := json.Marshal(from)
	if err == nil {
		err = json.Unmarshal(text, to)
	}
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		expected := map[reflect.Kind]string{reflect.String: "a text", reflect.Slice: "a list", reflect.Bool: "true or false"}[wrong.Type.Kind()]
		return fmt.Errorf("%s: %s expected", cmp.Or(strings.ToLower(wrong.Field), "the top level"), cmp.Or(expected, "an object"))
	}
	return err
}

// inEnvironment returns the keys that hold in an environment. A file without any has the same in all.
func inEnvironment(top map[string]any, name string) (map[string]any, error) {
	all, _ := top["env"].(map[string]any)
	if name == "" || len(all) == 0 {
		return top, nil
	}
	keys, ok := all[name].(map[string]any)
	if !ok {
		return nil, fmt.Errorf("%s is %q; one of [%s] expected", EnvironmentVariable, name, strings.Join(slices.Sorted(maps.Keys(all)), ", "))
	}
	for _, key := range inherited {
		if keys[key] == nil && top[key] != nil {
			keys[key] = top[key]
		}
	}
	return keys, nil
}

// bindingsOf looks below unknown keys too, because Cloudflare keeps adding kinds, and most have a field `binding`.
func bindingsOf(keys map[string]any) (all []Binding) {
	for kind, value := range keys {
		names := textsUnder("binding", value)
		switch kind {
		case "env", "previews", "vars", "define", "alias":
			continue
		case "durable_objects", "send_email", "ratelimits", "unsafe", "logfwdr":
			names = textsUnder("name", value)
		case "wasm_modules", "text_blobs", "data_blobs":
			files, _ := value.(map[string]any)
			names = slices.Collect(maps.Keys(files))
		case "site":
			names = []string{"__STATIC_CONTENT"}
		case "assets": // Cloudflare serves these files even if the script has no name for them.
			names = []string{cmp.Or(cmp.Or(names...), "ASSETS")}
		}
		for _, name := range names {
			all = append(all, Binding{name, kind})
		}
	}
	slices.SortFunc(all, func(a, b Binding) int { return cmp.Compare(a.Name, b.Name) })
	return all
}

// textsUnder returns the texts that the outermost objects with a key have there.
func textsUnder(key string, value any) (texts []string) {
	inner, _ := value.([]any)
	if object, ok := value.(map[string]any); ok {
		if text, ok := object[key].(string); ok {
			return []string{text}
		}
		inner = slices.Collect(maps.Values(object))
	}
	for _, v := range inner {
		texts = append(texts, textsUnder(key, v)...)
	}
	return texts
}
