package script

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"

	"github.com/evanw/esbuild/pkg/api"
)

// An Env has what kit/env.js must know to judge a read of a name that a Worker's `env` lacks. A bundle carries
// it in a comment, so that it behaves as its folder does.
type Env struct {
	// Listed says that the project has secrets.required. Otherwise any name may be that of a secret.
	Listed bool `json:"listed"`
	// Process says that the global `process` exists, whose env is the Worker's.
	Process bool `json:"process"`
	// Names may be those of secrets, by the project's list or its own code.
	Names []string `json:"names"`
}

// Env returns the Env of code with these reads. secrets is its project's secrets.required, or nil.
func (r *Reads) Env(secrets []string, hasProcess bool) *Env {
	isListed := secrets != nil
	names := slices.DeleteFunc(slices.Collect(maps.Keys(r.capitals)), func(name string) bool { return isListed && r.capitals[name] })
	names = append(names, secrets...)
	slices.Sort(names)
	return &Env{Listed: isListed, Process: hasProcess, Names: slices.Compact(names)}
}

const envComment = "\n//# edgecacheEnv="

// AddTo returns a bundle with the comment, before its source map.
func (e *Env) AddTo(bundle []byte) []byte {
	text, _ := json.Marshal(e) // these types cannot fail
	at := bytes.LastIndex(bundle, []byte(inlineMap))
	if at < 0 {
		at = len(bundle)
	}
	return slices.Concat(bundle[:at], []byte(envComment), text, bundle[at:])
}

// EnvOf returns the Env of a Worker or a project's bundle. For any other script it returns nil, and env is a plain object.
func EnvOf(file []byte) *Env {
	if at := bytes.LastIndex(file, []byte(envComment)); at >= 0 {
		line, _, _ := bytes.Cut(file[at+len(envComment):], []byte("\n"))
		if e := new(Env); json.Unmarshal(line, e) == nil {
			return e
		}
	}
	if !IsWorker(file) {
		return nil
	}
	r := NewReads()
	r.Add("worker.js", file, nil)
	return r.Env(nil, true)
}

// platformModules has the modules that a Worker can import from the node, by their names.
var platformModules = map[string]string{
	"cloudflare:workers": `export const { env, waitUntil } = globalThis[Symbol.for("edgecache")];`,
	"node:process":       `const { process } = globalThis[Symbol.for("edgecache")]; export const { env, nextTick } = process; export default process;`,
}

// PlatformModules lets esbuild put those modules into a bundle, since the engine imports nothing.
var PlatformModules = api.Plugin{Name: "platform", Setup: func(b api.PluginBuild) {
	b.OnResolve(api.OnResolveOptions{Filter: "^(cloudflare|node):"}, func(wanted api.OnResolveArgs) (found api.OnResolveResult, _ error) {
		if platformModules[wanted.Path] != "" {
			found.Path, found.Namespace = wanted.Path, "edgecache"
		}
		return found, nil
	})
	b.OnLoad(api.OnLoadOptions{Filter: ".", Namespace: "edgecache"}, func(module api.OnLoadArgs) (api.OnLoadResult, error) {
		return api.OnLoadResult{Contents: new(platformModules[module.Path])}, nil
	})
}}

// Linked returns a Worker in one file with the [PlatformModules] that it imports. If it imports anything
// else, it stays as it is, and the engine says what is wrong.
func Linked(name string, worker []byte) []byte {
	if !slices.ContainsFunc(slices.Collect(maps.Keys(platformModules)), func(module string) bool { return bytes.Contains(worker, []byte(module)) }) {
		return worker
	}
	built := api.Build(api.BuildOptions{
		Stdin:  &api.StdinOptions{Contents: string(worker), Sourcefile: name}, // without a folder, it reads no file
		Bundle: true, Format: api.FormatESModule, KeepNames: true, Sourcemap: api.SourceMapInline, SourcesContent: api.SourcesContentExclude,
		Plugins: []api.Plugin{PlatformModules},
	})
	if len(built.Errors) > 0 {
		return worker
	}
	return built.OutputFiles[0].Contents
}
