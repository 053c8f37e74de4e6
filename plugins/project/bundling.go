package project

import (
	"maps"
	"slices"
	"strings"

	"github.com/bmatcuk/doublestar/v4"
	"github.com/evanw/esbuild/pkg/api"

	"github.com/edgecache/edgecache/plugins/script"
)

// bundling has the keys of Wrangler's file that shape the bundle.
type bundling struct {
	Define, Alias map[string]string
	Tsconfig      string
	JSXFactory    string `json:"jsx_factory"`
	JSXFragment   string `json:"jsx_fragment"`
	KeepNames     *bool  `json:"keep_names"`
	Minify        bool
	Rules         []rule
}

// apply gives esbuild the options that `wrangler deploy` gives it. e2e/clients/testdata/projects.txt has a project for each.
// A script with a manifest is not for Cloudflare, so it gets only what its file says.
func (b *bundling) apply(o *api.BuildOptions, isWorker bool) {
	o.Tsconfig, o.JSXFactory, o.JSXFragment, o.Define = b.Tsconfig, b.JSXFactory, b.JSXFragment, map[string]string{}
	o.Loader = map[string]api.Loader{".js": api.LoaderJSX, ".mjs": api.LoaderJSX, ".cjs": api.LoaderJSX}
	o.Plugins = []api.Plugin{{Name: "alias", Setup: b.resolveAliases}, script.PlatformModules}
	if isWorker {
		o.Target, o.Conditions, o.KeepNames = api.ES2024, []string{"workerd", "worker", "browser"}, b.KeepNames == nil || *b.KeepNames
		o.MinifyWhitespace, o.MinifyIdentifiers, o.MinifySyntax = b.Minify, b.Minify, b.Minify
		o.Define["navigator.userAgent"] = `"Cloudflare-Workers"`
		for _, owner := range []string{"", "global.", "globalThis."} {
			o.Define[owner+"process.env.NODE_ENV"] = `"production"`
		}
	}
	maps.Copy(o.Define, b.Define)
}

// resolveAliases replaces whole imports, also relative ones. esbuild's own option would replace the beginnings of packages.
func (b *bundling) resolveAliases(build api.PluginBuild) {
	if len(b.Alias) == 0 {
		return
	}
	build.OnResolve(api.OnResolveOptions{Filter: "."}, func(wanted api.OnResolveArgs) (api.OnResolveResult, error) {
		if other, isAliased := b.Alias[wanted.Path]; isAliased {
			return requireResolve(build.InitialOptions.AbsWorkingDir, other), nil
		}
		return api.OnResolveResult{}, nil
	})
}

// requireResolve finds a module as Node.js does, and not by the conditions of the bundle.
func requireResolve(dir, module string) (result api.OnResolveResult) {
	api.Build(api.BuildOptions{AbsWorkingDir: dir, Platform: api.PlatformNode, Conditions: []string{}, Plugins: []api.Plugin{{Name: "require", Setup: func(build api.PluginBuild) {
		build.OnStart(func() (api.OnStartResult, error) {
			found := build.Resolve(module, api.ResolveOptions{ResolveDir: dir, Kind: api.ResolveJSRequireCall})
			result = api.OnResolveResult{Path: found.Path, Errors: found.Errors}
			return api.OnStartResult{}, nil
		})
	}}}})
	return result
}

// A rule says as what a script imports some files.
type rule struct {
	Type  string
	Globs []string
}

var defaultRules = []rule{{"Text", []string{"*.{txt,html,sql}"}}, {"Data", []string{"*.bin"}}}

// typeOf returns the type of the first rule for a file, or "".
func typeOf(rules []rule, name string) string {
	matches := func(glob string) bool { return doublestar.MatchUnvalidated("**/"+strings.TrimPrefix(glob, "./"), name) }
	for _, r := range slices.Concat(rules, defaultRules) {
		if slices.ContainsFunc(r.Globs, matches) {
			return r.Type
		}
	}
	return ""
}
