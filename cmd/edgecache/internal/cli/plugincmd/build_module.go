package plugincmd

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/plugins/artifact"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/plugins/script"
)

// run writes the module, with its manifest and the hashes of its sources.
func (b *pluginBuild) run(ctx context.Context, std streams) error {
	t, err := b.find()
	if err != nil {
		return err
	}
	usual := b.usualModule(t)
	if b.module, err = filepath.Abs(cmp.Or(b.module, usual)); err != nil {
		return err
	}
	// Only a build tells which files it reads. If one of them was saved meanwhile, its hash could vouch for a text
	// that the compiler has not seen, so the build is repeated until the files are the same before and after.
	const mostBuilds = 4
	var before map[string]string
	for kit, n := b.kit, 1; ; n++ {
		began := time.Now()
		var module []byte
		var inputs []string
		if t == &bundler {
			module, inputs, err = b.bundle(std)
		} else {
			module, inputs, err = b.compile(ctx, std, t, usual)
		}
		if err != nil {
			return err
		}
		b.sources = newSources(b.source, kit, inputs)
		if !slices.ContainsFunc(inputs, savedSince(began)) || maps.Equal(before, b.sources.Sums) {
			return b.write(module)
		}
		before, b.sources.Sums = b.sources.Sums, map[string]string{b.sources.Source: "unknown"} // so it is stale until the next build
		if err := b.write(module); err != nil {
			return err
		}
		if std.out = io.Discard; n == mostBuilds {
			return fmt.Errorf("the sources in %s change during each build", b.dir)
		}
	}
}

// savedSince returns a function that reports whether a file was written between a time and now.
func savedSince(began time.Time) func(path string) bool {
	return func(path string) bool {
		info, err := os.Stat(path)
		return err == nil && info.ModTime().After(began) && !info.ModTime().After(time.Now())
	}
}

// write adds the hashes. It leaves out the names of the functions if a node would not load the module with them.
func (b *pluginBuild) write(module []byte) error {
	if module = b.sources.addTo(module); len(module) > artifact.MaxModule && !script.Is(module) {
		module = guest.WithSection(module, "name", nil)
	}
	if err := os.MkdirAll(filepath.Dir(b.module), 0o755); err != nil {
		return err
	}
	return os.WriteFile(b.module, module, 0o644)
}

// compile returns the module with its manifest, and the files that it is made of.
func (b *pluginBuild) compile(ctx context.Context, std streams, t *toolchain, usual string) (module []byte, inputs []string, err error) {
	manifest, err := readManifest(usual, b.module)
	if err != nil {
		return nil, nil, err
	}
	b.kit, b.stack = cmp.Or(b.kit, above(b.dir, "pdk")), guest.StackFor(manifest.parsed)
	program := t.program(b.dir)
	if program == "" {
		return nil, nil, fmt.Errorf("%s is not installed here, which builds %s: %s", t.programs[0], t.language, t.install)
	}
	c := &compilation{pluginBuild: b}
	c.args, c.environ = t.command(program, b)
	if b.note != "" && b.sources == nil { // once, if the build is repeated
		fmt.Fprintln(std.err, "note:", b.note)
	}
	fmt.Fprintln(std.out, strings.Join(slices.Concat(c.environ, c.args), " "))
	build := exec.CommandContext(ctx, c.args[0], c.args[1:]...)
	build.Env = append(os.Environ(), c.environ...)
	build.Stdout, build.Stderr = std.err, std.err
	var said bytes.Buffer
	if t.take != nil {
		build.Stdout = &said
		b.showChangesToCargo()
	}
	if err := build.Run(); err != nil {
		return nil, nil, fmt.Errorf("%s: %w", t.language, err)
	}
	if c.said = said.Bytes(); t.take != nil {
		if err := t.take(b, c.said); err != nil {
			return nil, nil, err
		}
	}
	if module, err = os.ReadFile(b.module); err != nil {
		return nil, nil, err
	}
	if inputs, err = t.inputs(ctx, c); err != nil {
		if len(module) > 0 { // without hashes, it would pass for the work of another toolchain
			err = errors.Join(err, os.Remove(b.module))
		}
		return nil, nil, fmt.Errorf("%s: %w", t.language, err)
	}
	module = guest.WithSection(module, "name", guest.FunctionNames(module)) // the rest may have the name of the output
	module = guest.WithSection(module, sourcesSection, []byte{})            // this keeps its place, so that tail shows the manifest
	if manifest.text != nil {
		module, inputs = guest.WithManifest(module, manifest.text), append(inputs, manifest.path)
	}
	if beside := artifact.ManifestPath(usual); manifest.text == nil || !isSamePath(manifest.path, beside) {
		inputs = append(inputs, beside)
	}
	return module, append(inputs, b.source), nil
}

// A manifestFile is empty if a plugin has no manifest yet, or brings its own.
type manifestFile struct {
	path   string
	text   []byte
	parsed *guest.Manifest
}

// readManifest returns the manifest of the first of these modules that has one, or what is wrong with it.
func readManifest(modules ...string) (m manifestFile, err error) {
	for _, module := range modules {
		path := manifestPath(module)
		text, err := textfile.Read(path)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return m, err
		}
		parsed, err := guest.ParseManifest(text)
		if err != nil {
			return m, fmt.Errorf("%s: %w", path, err)
		}
		return manifestFile{path, text, parsed}, nil
	}
	return m, nil
}
