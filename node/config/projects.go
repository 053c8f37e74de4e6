package config

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/base/strictyaml"
	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/plugins/project"
	"github.com/edgecache/edgecache/plugins/script"
)

// resolveProjects completes the entries of `filters` whose plugin is a project, and returns warnings. A
// project's variables and secrets become the entry's config. Whatever is lacking is a mistake of the
// configuration, and no failure to load, after which a start would run the last module with the same lack.
func (s Source) resolveProjects(m *strictyaml.Mistakes, c *Config) (warnings []string) {
	c.undefined = map[string][]string{}
	for i, written := range c.Filters {
		e := projectEntry{Options: written, environ: references{environ: s.Environ}}
		if project.Is(written.Plugin) {
			m.Section(c.filterKey(i), errors.Join(c.admitsSources(&written), e.resolve()))
			e.Bundle = func() ([]byte, error) { return e.bundleAgain(written) }
			c.Filters[i], c.undefined[e.Name] = e.Options, e.undefined
		} else if script.IsPath(written.Plugin) {
			e.warnOfWorker()
		}
		for _, w := range e.warnings {
			warnings = append(warnings, c.filterKey(i)+": "+w)
		}
	}
	return warnings
}

// admitsSources refuses the settings that need a plugin's file.
func (c *Config) admitsSources(f *filter.Options) error {
	if f.Managed || f.Manifest != "" || c.Plugins.Require == "signature" {
		return errors.New("plugin: managed, manifest and signatures need one file, and no sources; the bundle of edgecache plugin build expected")
	}
	return nil
}

// A projectEntry is an entry of `filters` that is being completed from its project.
type projectEntry struct {
	filter.Options
	environ references

	project   *project.Project
	bundle    *project.Bundle
	undefined []string // the names that the operator has set to null
	warnings  []string
}

func (e *projectEntry) warn(format string, args ...any) {
	e.warnings = append(e.warnings, fmt.Sprintf(format, args...))
}

// has reports whether the script gets a name in env.
func (e *projectEntry) has(name string) bool {
	_, ok := e.Config[name]
	return ok || e.Bindings[name] != ""
}

// resolve returns all mistakes at once. Each begins with its key.
func (e *projectEntry) resolve() (err error) {
	if e.project, err = project.Read(e.Plugin, e.environ.variable(project.EnvironmentVariable)); err == nil {
		e.bundle, err = e.project.Bundle()
	}
	if err != nil {
		return fmt.Errorf("plugin: %w", err)
	}
	written := e.Config
	e.Config, e.Secrets, e.Sources = map[string]any{}, slices.Clone(e.Secrets), e.bundle.Sources
	maps.Copy(e.Config, written)
	e.addVars()
	err = errors.Join(e.checkBindings(), e.addSecrets())
	for name, value := range written {
		if value == nil && script.EnvOf(e.bundle.Script) == nil { // A script that got null would find it equal to a header that is absent. A Worker's kit removes it itself.
			e.undefined = append(e.undefined, name)
			delete(e.Config, name)
		}
	}
	e.warnOfIgnored()
	return err
}

// bundleAgain reads the sources each time that the plugin is loaded. The reload of one plugin keeps its
// config, so it must not bring code that expects another.
func (e *projectEntry) bundleAgain(written filter.Options) ([]byte, error) {
	now := projectEntry{Options: written, environ: e.environ}
	if err := now.resolve(); err != nil {
		return nil, err
	}
	if !reflect.DeepEqual(now.Config, e.Config) {
		return nil, fmt.Errorf("%s: its variables or secrets have changed, which only edgecache reload applies", e.Plugin)
	}
	return now.bundle.Script, nil
}

func (e *projectEntry) addVars() {
	for _, name := range slices.Sorted(maps.Keys(e.project.Vars)) {
		if e.has(name) || slices.Contains(e.project.Secrets, name) {
			continue
		}
		e.Config[name] = e.project.Vars[name]
		if other := e.environ.variable(name); other != "" && other != fmt.Sprint(e.Config[name]) {
			e.warn("%s has its value from vars of %s; to take that of the environment, move it to secrets.required", name, e.project.File)
		}
	}
}

func (e *projectEntry) checkBindings() error {
	var errs []error
	for _, b := range e.project.Bindings {
		value, isSet := e.Config[b.Name]
		isWaived := isSet && (value == nil || b.Kind == "text_blobs")
		if isWaived || b.IsReadable() && e.Bindings[b.Name] != "" {
			continue
		}
		remedy := "edgecache has nothing of that kind"
		if b.IsReadable() {
			remedy = "a registry or a mirror in its place expected, as in bindings: {" + b.Name + ": NAME}"
		}
		errs = append(errs, fmt.Errorf("bindings: %s declares %s in %s; %s; if the script works without it, set config: {%[2]s: null}", e.project.File, b.Name, b.Kind, remedy))
	}
	return errors.Join(errs...)
}

// addSecrets takes from the environment the secrets that the project lists or, without a list, that its code reads.
func (e *projectEntry) addSecrets() error {
	needs := maps.Clone(e.bundle.Reads.OfEnv)
	if env := script.EnvOf(e.bundle.Script); env != nil && !env.Listed { // A read would fail despite its default, which may be the value that switches a check off.
		needs = readsOf(e.bundle.Reads, env)
	}
	for _, name := range e.project.Secrets {
		needs[name] = true
	}
	for _, b := range e.project.Bindings {
		delete(needs, b.Name)
	}
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(needs)) {
		if e.has(name) {
			continue
		}
		switch secret, err := e.secret(name); {
		case err == nil:
			e.Config[name], e.Secrets = secret, append(e.Secrets, secret)
		case needs[name]:
			errs = append(errs, fmt.Errorf("config: the script needs env.%s, but %w; if it may be undefined, set config: {%[1]s: null}%[3]s", name, err, e.adviceToList(name)))
		}
	}
	return errors.Join(errs...)
}

// readsOf returns all names that a Worker is seen to read.
func readsOf(r *script.Reads, env *script.Env) map[string]bool {
	all := map[string]bool{}
	for name := range r.OfEnv {
		all[name] = true
	}
	if env.Process {
		maps.Copy(all, r.OfProcess)
	}
	return all
}

// adviceToList continues the error about a name that only has defaults.
func (e *projectEntry) adviceToList(name string) string {
	if e.project.File == "" || e.project.Secrets != nil || e.bundle.Reads.OfEnv[name] {
		return ""
	}
	return ", or list all secrets in " + e.project.File + ", as in secrets = {required = []}"
}

func (e *projectEntry) secret(name string) (string, error) {
	isListed := slices.Contains(e.project.Secrets, name)
	switch {
	case strings.HasPrefix(name, "EDGECACHE_"):
		return "", errors.New("only its config can give it a variable of the node itself")
	case !isListed && e.project.Secrets != nil:
		return "", fmt.Errorf("%s has it neither in vars nor in secrets.required", e.project.File)
	}
	secret, err := e.environ.read("env.", name)
	if err == nil && !isListed {
		e.warn("the script gets the variable %s of the environment, because its code reads it; to confirm that, name it in config or in Wrangler's secrets.required", name)
	}
	for _, local := range []string{".dev.vars", ".env"} {
		if err != nil && exists(filepath.Join(e.project.Dir, local)) {
			return "", fmt.Errorf("%w (%s is for development, and is not read)", err, local)
		}
	}
	return secret, err
}

// warnOfIgnored names the keys of Wrangler's file without which the Worker runs, but not as on Cloudflare.
func (e *projectEntry) warnOfIgnored() {
	e.warnings = append(e.warnings, e.project.Ignored...)
	if e.project.Routes == nil {
		return
	}
	coversHost := func(route string) bool {
		_, path, found := strings.Cut(strings.Replace(route, "://", "", 1), "/")
		return !found || path == "*"
	}
	gets := "the requests for its paths on any host"
	if slices.Contains(e.Services, "*") {
		gets = "all requests for any host"
		if !slices.ContainsFunc(e.project.Routes, coversHost) {
			gets += " (a handler's paths limit it)"
		}
	}
	e.warn("the node does not follow the routes of %s (%s), so the script gets %s that the mirror answers", e.project.File, strings.Join(e.project.Routes, ", "), gets)
}

// warnOfWorker names what a Worker in one file will not find in env. That is no error, because
// released configurations run such files, and only the requests that read these names fail.
func (e *projectEntry) warnOfWorker() {
	text, err := os.ReadFile(e.Plugin)
	if err != nil || !script.IsWorker(text) {
		return // loading it reports the error
	}
	reads, env := script.NewReads(), script.EnvOf(text)
	reads.Add(e.Plugin, text, nil)
	needs, remedy := readsOf(reads, env), "set that in config or bindings, to null if it may be undefined"
	if env.Listed {
		maps.DeleteFunc(needs, func(name string, _ bool) bool { return !slices.Contains(env.Names, name) })
	}
	if p, err := project.Read(e.Plugin, e.environ.variable(project.EnvironmentVariable)); err == nil && p.File != "" {
		remedy += ", or name " + p.File + " as the plugin"
		for _, name := range slices.AppendSeq(p.Secrets, maps.Keys(p.Vars)) {
			needs[name] = true
		}
	}
	maps.DeleteFunc(needs, func(name string, _ bool) bool { return e.has(name) })
	if len(needs) > 0 {
		e.warn("%s lacks env.%s, so a request that reads that fails; %s", e.Plugin, strings.Join(slices.Sorted(maps.Keys(needs)), ", env."), remedy)
	}
}
