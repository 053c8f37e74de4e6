package plugincmd

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/edgecache/edgecache/plugins/artifact"
	"github.com/edgecache/edgecache/plugins/builtin"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/plugins/script"
)

// A target is the module that a command's argument stands for, and what its sources say about it.
// Only the hashes in a module can prove that it is stale. One without them may come from another toolchain,
// which a build would overrule, on a machine that has no compiler.
type target struct {
	module  string
	dir     string   // what plugin build takes; "": that has not made the module of the sources here
	usual   string   // where a build puts the module
	sources *sources // nil: the module has no hashes, or is missing
	stale   string   // the reason; "": none is known
	isCopy  bool     // the folder has another module, so this one may be kept as it is on purpose
}

// targetAt returns the target of a folder, a module or a source.
func targetAt(path string) (target, error) {
	if builtin.Is(path) || artifact.IsRemote(path) {
		return target{module: path}, nil
	}
	b := pluginBuild{dir: path}
	if info, err := os.Stat(path); err != nil || !info.IsDir() {
		b.dir = filepath.Dir(path)
	}
	module, noModule := moduleAt(path)
	tool, err := b.find()
	if err != nil { // the build explains that, if there is one
		tool = nil
	}
	// The bundle of a project lies beside its main, which may be far below the folder.
	if p, err := readProject(module); err == nil && p.File != "" && (script.IsPath(module) || isSamePath(module, p.Entry)) {
		b.dir, b.source, tool = p.Dir, p.Entry, &bundler
	}
	t := target{module: module}
	if tool != nil {
		t.usual = b.usualModule(tool)
		if b.standsForUsual(tool, path, module) {
			t.module, noModule = t.usual, nil
		}
	}
	if noModule != nil {
		return t, noModule
	}
	isUsual := tool != nil && isSamePath(t.module, t.usual)
	if isUsual && !isFile(t.module) {
		t.dir, t.stale = b.dir, "it has not been built"
		return t, nil
	}
	t.compare(b.dir, isUsual)
	return t, nil
}

// standsForUsual reports whether a path means the module that a build would write. found is what moduleAt says of it.
func (b *pluginBuild) standsForUsual(tool *toolchain, path, found string) bool {
	if path != b.dir && !isSamePath(path, b.source) {
		return false
	}
	if found == "" || path == b.dir && isFile(b.usualModule(tool)) {
		return true
	}
	text, _ := os.ReadFile(found)    // the command reports what it cannot read
	if isSamePath(found, b.source) { // a script that needs no other file is a module itself
		return !script.IsPath(found) || importing.Match(script.Linked(found, text))
	}
	isWorker := script.IsWorker(text) && tool != &bundler && !hasManifest(b.source)
	return script.IsPath(found) && script.Comment(text) == nil && !isWorker // the configuration of a linter, say
}

// compare compares the module with its sources, if they are beside it. They may also be in the folder
// above a module that has their name, as after plugin build -o dist/NAME.wasm.
func (t *target) compare(dir string, isUsual bool) {
	module, _ := artifact.ReadModule(t.module) // the command reports what it cannot read
	s := sourcesIn(module, filepath.Dir(t.module))
	if s == nil {
		if isUsual && guest.HasManifest(module) { // an earlier release has built it
			t.dir = dir
		}
		return
	}
	if isFile(s.path(s.Source)) {
		only, _ := moduleAt(dir)
		t.isCopy = !isUsual && !isSamePath(only, t.module)
	} else {
		b := pluginBuild{dir: aboveIt(t.module)}
		tool, err := b.find()
		if err != nil || filepath.Base(b.source) != s.Source || stemOf(b.usualModule(tool)) != stemOf(t.module) {
			return
		}
		dir, s.dir, t.isCopy = b.dir, realDir(filepath.Dir(b.source)), true
	}
	t.dir, t.sources = dir, s
	if changed := s.changed(); len(changed) == 1 {
		t.stale = changed[0] + " has changed"
	} else if len(changed) > 1 {
		t.stale = fmt.Sprintf("%s and %d more have changed", changed[0], len(changed)-1)
	}
}

func stemOf(path string) string {
	stem, _, _ := strings.Cut(filepath.Base(path), ".")
	return stem
}

func isSamePath(a, b string) bool {
	return filepath.Base(a) == filepath.Base(b) && realDir(filepath.Dir(a)) == realDir(filepath.Dir(b))
}

// rebuild returns the build that has made the module.
func (t *target) rebuild() *pluginBuild {
	b := &pluginBuild{dir: t.dir}
	if !isSamePath(t.module, t.usual) {
		b.module = t.module
	}
	if t.sources != nil && t.sources.Kit != "" {
		b.kit = t.sources.path(t.sources.Kit)
	}
	return b
}

// command returns the command line of rebuild.
func (t *target) command() string {
	b := t.rebuild()
	line := "edgecache plugin build " + b.dir
	if b.module != "" {
		line += " -o " + b.module
	}
	if b.kit != "" {
		line += " --pdk " + b.kit
	}
	return line
}

func (t *target) staleError() error {
	return fmt.Errorf("%s is out of date, since %s: %s builds it", t.module, t.stale, t.command())
}

// warn tells if the module is stale, or if nobody can know.
func (t *target) warn(w io.Writer) {
	switch {
	case t.stale != "":
		fmt.Fprintln(w, "warning:", t.staleError())
	case t.dir != "" && t.sources == nil:
		fmt.Fprintf(w, "note: %s has no hash of its sources, and is taken as it is; %s adds one\n", t.module, t.command())
	}
}

// moduleToRun returns the module of a folder, a module or a source, and builds it first if it is out of date.
func moduleToRun(ctx context.Context, notes io.Writer, path string) (string, error) {
	t, err := targetAt(path)
	if err != nil {
		return "", err
	}
	if t.stale == "" || t.isCopy {
		t.warn(notes)
		return t.module, nil
	}
	fmt.Fprintf(notes, "building %s, since %s\n", t.module, t.stale)
	return t.module, t.rebuild().run(ctx, streams{io.Discard, notes})
}

// ModuleToShip returns the module that a folder or a file stands for, and an error if that is out of date.
// It never builds, so that what is shipped is what was tested. A remote source is returned as it is.
func ModuleToShip(notes io.Writer, path string) (string, error) {
	t, err := targetAt(path)
	if err != nil {
		return "", err
	}
	if t.stale != "" {
		return "", t.staleError()
	}
	t.warn(notes)
	return t.module, nil
}
