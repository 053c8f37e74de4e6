package plugincmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/scratch"
	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/plugins/artifact"
	"github.com/edgecache/edgecache/plugins/builtin"
	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/plugins/project"
	"github.com/edgecache/edgecache/plugins/script"
)

// A pluginFiles says where a plugin's manifest and fixtures are.
type pluginFiles struct {
	manifest string
	fixtures []string // files or directories; nil: the directory tests beside the module, or the one above

	compiled *compiledCode // nil: the command does not run the module

	remote  Remote
	command *cobra.Command // whose context ends a download
}

// remoteFlags lets a command take a module from a server.
func (p *pluginFiles) remoteFlags(c *cobra.Command) {
	p.command = c
	p.remote.Flags(c)
}

func (p *pluginFiles) flags(c *cobra.Command, tests bool) {
	c.Flags().StringVar(&p.manifest, "manifest", "", "its manifest (default: beside it, in it, or in the directory above)")
	if tests {
		c.Flags().StringSliceVar(&p.fixtures, "fixtures", nil, "files or directories of fixtures (default: tests/ beside it or in the directory above)")
	}
}

// defaultModule is part of the help of commands that take a module.
const defaultModule = "MODULE may be a directory, by default the current one."

// builtFirst and neverBuilt continue defaultModule for the commands that run a module, and for those that ship one.
const (
	builtFirst = "\nA missing or outdated module is built first."
	neverBuilt = "\nAn outdated module is refused, so run edgecache plugin build first."
)

// orBuiltin continues defaultModule for the commands that only read a module.
const orBuiltin = "\nMODULE may also be builtin:NAME, oci://HOST/NAME:TAG or https://…."

// hereOr returns the argument of a command, or the current directory.
func hereOr(args []string) string {
	if len(args) == 0 {
		return "."
	}
	return args[0]
}

// moduleAt returns path or, if that is a directory, the only module in it.
func moduleAt(path string) (string, error) {
	if info, err := os.Stat(path); err != nil || !info.IsDir() || builtin.Is(path) {
		return path, nil // the caller will find out what is wrong
	}
	modules := modulesIn(path)
	switch worker, err := workerAt(path); {
	case err != nil:
		return "", err
	case worker == nil:
	case hasBundle(worker.Entry):
		return project.BundleOf(worker.Entry), nil
	case !slices.Contains(modules, worker.Entry):
		modules = nil
	}
	switch len(modules) {
	case 1:
		return modules[0], nil
	case 0:
		return "", fmt.Errorf("no module in %s: edgecache plugin build %[1]s makes one", path)
	default:
		return "", fmt.Errorf("%d modules in %s, one expected: name it, %s for example", len(modules), path, modules[0])
	}
}

func modulesIn(dir string) []string {
	modules, _ := filepath.Glob(filepath.Join(dir, "*.wasm")) // if dir contains special characters of a pattern, nothing is found
	if len(modules) == 0 {
		return scriptsIn(dir)
	}
	return modules
}

// scriptsIn returns the plugins in JavaScript that a directory has. Another script, such as
// the configuration of a linter, counts only if none has a manifest, so that the error says so.
func scriptsIn(dir string) (scripts []string) {
	var others []string
	entries, _ := os.ReadDir(dir) // the caller reports that it has found nothing
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		if !script.IsPath(path) {
			continue
		}
		if text, err := artifact.ReadModule(path); err == nil && script.Comment(text) != nil {
			scripts = append(scripts, path)
		} else {
			others = append(others, path)
		}
	}
	if scripts == nil && len(others) == 1 {
		return others
	}
	return slices.DeleteFunc(scripts, hasBundle)
}

// aboveIt returns the directory above the one in which a file is.
func aboveIt(path string) string { return filepath.Join(filepath.Dir(path), "..") }

// load reads a module.
func (p *pluginFiles) load(path string) (*guest.Module, error) {
	if p.command != nil && artifact.IsRemote(path) {
		m, _, err := p.download(path)
		return m, err
	}
	path, err := moduleAt(path)
	if err != nil {
		return nil, err
	}
	return p.through(func(c *guest.Cache) (*guest.Module, error) { return c.Load(path, p.manifestOf(path), "") })
}

// manifestOf returns the manifest's path for [guest.Load]. An example's languages share
// the manifest above them.
func (p *pluginFiles) manifestOf(module string) string {
	if p.manifest != "" || builtin.Is(module) {
		return p.manifest
	}
	beside := strings.TrimSuffix(module, ".wasm") + ".yaml"
	above := filepath.Join(aboveIt(module), filepath.Base(beside))
	if _, err := os.Stat(beside); errors.Is(err, os.ErrNotExist) {
		if _, err := os.Stat(above); err == nil {
			return above
		}
	}
	return ""
}

// loadToRun is load, but takes a project from its sources, as a node does.
func (p *pluginFiles) loadToRun(path string) (*guest.Module, error) {
	worker, err := workerAt(path)
	if err != nil {
		return nil, err
	}
	if worker == nil || p.manifest != "" {
		return p.load(path)
	}
	bundle, err := worker.Bundle()
	if err != nil {
		return nil, err
	}
	return p.through(func(c *guest.Cache) (*guest.Module, error) {
		return c.LoadBundle(path, artifact.Bundle{Module: bundle.Script}, "")
	})
}

// upToDate returns the path to run, after it has built what is out of date. A project is run from its
// sources, as a node does, so its bundle is only built if it has one.
func upToDate(ctx context.Context, notes io.Writer, path string) (string, error) {
	worker, err := workerAt(path)
	if err != nil || worker != nil && !hasBundle(worker.Entry) {
		return path, err
	}
	module, err := moduleToRun(ctx, notes, path)
	if worker != nil {
		return path, err
	}
	return module, err
}

// read reads a module and its fixtures.
func (p *pluginFiles) read(path string) (*guest.Module, []plugins.Test, error) {
	m, err := p.loadToRun(path)
	if err != nil {
		return nil, nil, err
	}
	tests, err := p.tests(m)
	return m, tests, err
}

func (p *pluginFiles) tests(m *guest.Module) ([]plugins.Test, error) {
	places := p.fixtures
	if len(places) == 0 && builtin.Is(m.Path) {
		return builtinTests(m)
	}
	if len(places) == 0 && artifact.IsRemote(m.Path) {
		return nil, errors.New("no fixtures: they are not shipped with a plugin, so --fixtures expected")
	}
	dirs, where := []string{filepath.Dir(m.Path), aboveIt(m.Path)}, "beside "+m.Path+" or in the directory above"
	var vars map[string]any
	if worker, err := readProject(m.Path); err == nil && worker.File != "" { // a finished module needs no project
		dirs, where, vars = []string{filepath.Dir(worker.Entry), worker.Dir, aboveIt(worker.Entry)}, "beside "+worker.File, worker.Vars
	}
	if len(places) == 0 {
		for _, dir := range dirs {
			if info, err := os.Stat(filepath.Join(dir, "tests")); err == nil && info.IsDir() {
				places = []string{filepath.Join(dir, "tests")}
				break
			}
		}
	}
	var list []plugins.Test
	for _, place := range places {
		files := []string{place}
		if info, err := os.Stat(place); err == nil && info.IsDir() {
			files, _ = filepath.Glob(filepath.Join(place, "*.yaml")) // the pattern is correct, so there is no error
		}
		for _, file := range files {
			f, err := plugins.ReadTest(m, file)
			if err != nil {
				return nil, err
			}
			plugins.AddSettings(f, vars)
			list = append(list, f)
		}
	}
	if len(list) == 0 {
		return nil, fmt.Errorf("no fixtures: tests/*.yaml %s, or --fixtures, expected", where)
	}
	return list, nil
}

// builtinTests returns the fixtures that come with a built-in plugin. They are read from
// a temporary copy, because fixtures name other files by their paths.
func builtinTests(m *guest.Module) ([]plugins.Test, error) {
	p, err := builtin.Find(m.Path, "")
	if err != nil {
		return nil, err
	}
	files, err := p.Files()
	if err != nil {
		return nil, err
	}
	dir, err := scratch.Dir("edgecache-fixtures-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	if err := os.CopyFS(dir, files); err != nil {
		return nil, err
	}
	list, err := (&pluginFiles{fixtures: []string{filepath.Join(dir, "tests")}}).tests(m)
	for _, test := range list {
		place := "tests/" + filepath.Base(test.Place())
		switch f := test.(type) {
		case *filter.Fixture:
			f.Path = place
		case *adapter.Fixture:
			f.Path = place
		}
	}
	return list, err
}
