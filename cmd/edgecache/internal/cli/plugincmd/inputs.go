package plugincmd

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/scratch"
	"github.com/edgecache/edgecache/plugins/project"
)

// A compilation is one run of a toolchain. The functions in this file find out which files it has read.
type compilation struct {
	*pluginBuild
	args, environ []string
	said          []byte // the output of a toolchain that has take
}

// ask runs the compiler with other arguments, and returns its output.
func (c *compilation) ask(ctx context.Context, args ...string) ([]byte, error) {
	var errs bytes.Buffer
	cmd := exec.CommandContext(ctx, c.args[0], args...)
	cmd.Env, cmd.Stderr = append(os.Environ(), c.environ...), &errs
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("listing the sources: %w: %s", err, bytes.TrimSpace(errs.Bytes()))
	}
	return out, nil
}

// withoutOutput returns the compiler's arguments but for the module's path.
func (c *compilation) withoutOutput() []string {
	at := slices.Index(c.args, "-o")
	return slices.Concat(c.args[1:at], c.args[at+2:])
}

func inputsOfC(ctx context.Context, c *compilation) ([]string, error) {
	rule, err := c.ask(ctx, append(c.withoutOutput(), "-MM")...)
	return prerequisites(rule), err
}

func inputsOfRust(ctx context.Context, c *compilation) ([]string, error) {
	dir, err := scratch.Dir("edgecache-sources-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	file := filepath.Join(dir, "rule")
	if _, err := c.ask(ctx, append(c.withoutOutput(), "--emit=dep-info="+file)...); err != nil {
		return nil, err
	}
	rule, err := os.ReadFile(file)
	return append(prerequisites(rule), filepath.Join(c.dir, cargoFile)), err // a Cargo.toml would take over
}

var (
	makeWord    = regexp.MustCompile(`(\\ |\S)+`)
	makeEscapes = strings.NewReplacer(`\ `, " ", `\#`, "#", "$$", "$")
)

// prerequisites returns those of the first rule in a file for make.
func prerequisites(rules []byte) (paths []string) {
	rule, _, _ := strings.Cut(strings.NewReplacer("\\\r\n", "", "\\\n", "").Replace(string(rules)), "\n")
	_, rule, _ = strings.Cut(rule, ": ")
	for _, word := range makeWord.FindAllString(rule, -1) {
		paths = append(paths, makeEscapes.Replace(word))
	}
	return paths
}

// inputsOfGo leaves out the modules that were downloaded, for which go.mod and go.sum stand.
func inputsOfGo(ctx context.Context, c *compilation) (paths []string, err error) {
	listed, err := c.ask(ctx, "list", "-C", c.dir, "-deps", "-json=Dir,Module,GoFiles,SFiles,EmbedFiles,EmbedPatterns", ".")
	type module struct {
		Version, GoMod string
		Replace        *module
	}
	for packages := json.NewDecoder(bytes.NewReader(listed)); err == nil && packages.More(); {
		var p struct {
			Dir                                        string
			Module                                     *module
			GoFiles, SFiles, EmbedFiles, EmbedPatterns []string
		}
		err = packages.Decode(&p)
		m := p.Module
		if m != nil && m.Replace != nil {
			m = m.Replace
		}
		if m == nil || m.Version != "" {
			continue
		}
		for _, name := range slices.Concat(p.GoFiles, p.SFiles, p.EmbedFiles, p.EmbedPatterns, []string{"*.go"}) {
			paths = append(paths, filepath.Join(p.Dir, name))
		}
		for _, name := range p.EmbedFiles {
			if dir := filepath.Dir(name); dir != "." && !slices.Contains(p.EmbedPatterns, name) { // a whole folder may be embedded
				paths = append(paths, filepath.Join(p.Dir, dir, "*"))
			}
		}
		if m.GoMod != "" { // a vendored module has none
			paths = append(paths, m.GoMod, filepath.Join(filepath.Dir(m.GoMod), "go.sum"))
		}
	}
	return paths, err
}

var relativeImport = regexp.MustCompile(`\b(?:from|import)\s*["'](\.\.?(?:/[^"']*)?)["']`)

// inputsOfAssemblyScript follows the imports itself, because asc does not list them. The lock file stands for packages.
func inputsOfAssemblyScript(_ context.Context, c *compilation) ([]string, error) {
	paths := []string{filepath.Clean(c.source)}
	for i := 0; i < len(paths); i++ {
		text, _ := os.ReadFile(paths[i]) // asc has read it
		for _, found := range relativeImport.FindAllSubmatch(text, -1) {
			stem := filepath.Join(filepath.Dir(paths[i]), string(found[1]))
			for _, path := range [...]string{stem + ".ts", filepath.Join(stem, "index.ts")} {
				if isFile(path) && !slices.Contains(paths, path) {
					paths = append(paths, path)
				}
			}
		}
	}
	for _, name := range append([]string{"asconfig.json"}, project.LockFiles...) {
		paths = append(paths, filepath.Join(c.dir, name))
	}
	return paths, nil
}

func isFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}
