package plugincmd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/plugins/script"
)

// A watch builds and tests a plugin after each save.
type watch struct {
	*pluginTest
	path    string      // the directory, source file, script or module that the user named
	build   pluginBuild // as the flags describe it
	built   *sources    // of the module; nil: it has to be built
	inputs  []string    // the files that builds have read, which may lie anywhere
	module  string      // that was built
	answers answers
}

// watch runs until the command is interrupted. b.dir is the plugin's path.
func (t *pluginTest) watch(cmd *cobra.Command, b pluginBuild) error {
	info, err := os.Stat(b.dir)
	if err != nil {
		return term.Usage(cmd, fmt.Errorf("--watch: a directory or a file of this machine expected: %w", err))
	}
	w := &watch{pluginTest: t, path: b.dir, build: b, answers: answers{}}
	if !info.IsDir() {
		w.build.dir = filepath.Dir(b.dir)
	}
	ctx := cmd.Context()
	for files := w.look(); ctx.Err() == nil; files = awaitSave(ctx, files, w.look) {
		err := w.round(ctx, files)
		if ctx.Err() != nil {
			break
		}
		if err != nil {
			printErrors(t.std.out, "FAILED", w.path, err)
		}
		fmt.Fprintf(t.std.out, "%s waiting for the next save; Ctrl-C ends\n\n", time.Now().Format(time.TimeOnly))
	}
	return nil
}

// builds reports whether the plugin is made of sources that need a compiler. A module that
// the user named may be somebody else's, in a directory with other sources.
func (w *watch) builds() bool {
	b := w.build
	t, err := b.find()
	switch {
	case w.path == b.dir:
		return !errors.Is(err, errNoSource)
	case t == &bundler && filepath.Base(b.source) == filepath.Base(w.path):
		return true
	case filepath.Ext(w.path) == ".wasm" || script.IsPath(w.path):
		return err == nil && filepath.Base(b.usualModule(t)) == filepath.Base(w.path)
	}
	return slices.ContainsFunc(toolchains, func(t toolchain) bool { return strings.HasSuffix(w.path, t.source) })
}

// round returns an error if the plugin could not be built or loaded.
func (w *watch) round(ctx context.Context, files pluginStamps) error {
	path := w.path
	if files.builds {
		if w.built == nil || len(w.built.changed()) > 0 {
			b := w.build
			w.built = nil
			if err := b.run(ctx, streams{io.Discard, w.std.err}); err != nil {
				return err
			}
			w.built, w.module = b.sources, b.module
			w.follow(b.sources, files.sources)
			if w.build.module == "" {
				w.module = filepath.Join(filepath.Dir(b.source), filepath.Base(b.module))
			}
		}
		path = w.module
	}
	// Nothing can interrupt wazero's compiler, so an interrupted command ends without waiting for it.
	var (
		out bytes.Buffer
		run testRun
	)
	done := make(chan error, 1)
	go func() {
		var err error
		run, err = w.run(&out, path)
		done <- err
	}()
	select {
	case <-ctx.Done():
		return nil
	case err := <-done:
		if run.fixtures == nil {
			return err
		}
		w.answers.compare(&out, run.fixtures)
		if err != nil {
			run.summary = err.Error()
		}
		_, err = fmt.Fprintf(w.std.out, "%s%s\n", &out, run.summary)
		return err
	}
}
