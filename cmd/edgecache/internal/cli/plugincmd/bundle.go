package plugincmd

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/plugin/script"
)

const (
	bundleSuffix = ".bundle.js" // so that a build never overwrites a script of the author
	bannerFlag   = "--banner:js="
)

// bundler makes one script of TypeScript and of what a script imports. The manifest becomes the
// first comment, because the first one counts and a library might have another.
var bundler = toolchain{
	language: "TypeScript and scripts that import",
	programs: []string{"esbuild"},
	install:  "npm install esbuild, in the plugin's folder or --global",
	command: func(program string, b *pluginBuild) ([]string, []string) {
		args := []string{program, b.source, "--bundle", "--format=esm", "--target=es2022", "--sourcemap=inline", "--sources-content=false",
			"--log-level=warning", "--outfile=" + b.module}
		if b.manifest == nil { // a Worker gets the code that packages have for Cloudflare
			return append(args, "--conditions=workerd,worker"), nil
		}
		return append(args, fmt.Sprintf("%s/* edgecache\n%s\n*/", bannerFlag, b.manifest)), nil
	},
}

var (
	typeScriptName = regexp.MustCompile(`\.(mts|tsx?)$`)
	importing      = regexp.MustCompile(`(?m)^(import[\s{*"']|export\s*(\*|\{[^}]*\})[\w\s]*from\s*["'])`)
)

// findScript looks for the file with a manifest that needs the bundler. TypeScript comes before a
// script beside it, which an earlier tool may have made of it.
func (b *pluginBuild) findScript(entries []fs.DirEntry) (found bool, err error) {
	var typed, plain []string
	manifests := map[string][]byte{}
	for _, e := range entries {
		path, isTyped := filepath.Join(b.dir, e.Name()), typeScriptName.MatchString(e.Name())
		if !isTyped && !script.IsPath(path) || notCompiled.MatchString(e.Name()) {
			continue
		}
		text, _ := os.ReadFile(path) // a file that cannot be read has no manifest
		manifests[path] = script.Comment(text)
		switch {
		case manifests[path] == nil || strings.HasSuffix(path, bundleSuffix):
		case isTyped:
			typed = append(typed, path)
		case importing.Match(text) || hasBundle(path): // a bundle must follow its source, also after the last import has gone
			plain = append(plain, path)
		}
	}
	if typed == nil {
		typed = plain
	}
	switch len(typed) {
	case 0:
		b.source = workerIn(b.dir)
		return b.source != "", nil
	case 1:
		b.source, b.manifest = typed[0], bytes.Trim(manifests[typed[0]], "\r\n")
		return true, nil
	}
	return false, fmt.Errorf("%s has %d scripts to bundle, one expected: %s", b.dir, len(typed), strings.Join(typed, ", "))
}

var mainOfWorker = regexp.MustCompile(`(?m)(?:^|[{,])\s*"?main"?\s*[=:]\s*["']([^"']+)["']`)

// workerIn returns the entry that Wrangler's configuration in a folder names, or "".
func workerIn(dir string) string {
	for _, name := range []string{"wrangler.jsonc", "wrangler.json", "wrangler.toml"} {
		text, _ := os.ReadFile(filepath.Join(dir, name)) // a missing file names none
		if found := mainOfWorker.FindSubmatch(text); found != nil {
			return filepath.Join(dir, string(found[1]))
		}
	}
	return ""
}

func bundleOf(source string) string {
	return strings.TrimSuffix(source, filepath.Ext(source)) + bundleSuffix
}

func hasBundle(source string) bool {
	_, err := os.Stat(bundleOf(source))
	return err == nil
}

// withoutBanner returns a command for printing in one line.
func withoutBanner(args []string) []string {
	args = slices.Clone(args)
	if last := &args[len(args)-1]; strings.HasPrefix(*last, bannerFlag) {
		*last = bannerFlag + "MANIFEST"
	}
	return args
}
