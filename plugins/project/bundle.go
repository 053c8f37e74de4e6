package project

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/evanw/esbuild/pkg/api"

	"github.com/edgecache/edgecache/plugins/script"
)

// A Bundle is a project as one script. The same sources give the same bytes in any folder, so
// that the members of a cluster agree on its hash.
type Bundle struct {
	Script   []byte
	Sources  []string      // the project's own files, without its libraries
	Reads    *script.Reads // of those
	Warnings []string

	libraries []string // the imported files of packages
}

// Bundle joins the entry and its imports, and writes no file.
func (p *Project) Bundle() (*Bundle, error) {
	text, err := os.ReadFile(p.Entry)
	if err != nil && p.Command != "" {
		return nil, fmt.Errorf("%w; run build.command of %s first", err, p.File)
	} else if err != nil {
		return nil, err
	}
	dir, errDir := realPath(p.Dir)
	entry, errEntry := realPath(p.Entry)
	if err := errors.Join(errDir, errEntry); err != nil {
		return nil, err
	}
	o := api.BuildOptions{
		AbsWorkingDir: dir, EntryPoints: []string{entry}, Outfile: "script" + BundleSuffix, Bundle: true, Metafile: true,
		Format: api.FormatESModule, Target: api.ES2022, Sourcemap: api.SourceMapInline, SourcesContent: api.SourcesContentExclude,
	}
	manifest := script.Comment(text)
	if manifest != nil { // The first one counts, and a library might have another.
		o.Banner = map[string]string{"js": fmt.Sprintf("/* edgecache\n%s\n*/", bytes.Trim(manifest, "\r\n"))}
	}
	isWorker := manifest == nil
	if isWorker || p.File != "" {
		p.bundling.apply(&o, isWorker)
	}
	if p.ByAuthor {
		o.NodePaths = filepath.SplitList(os.Getenv("NODE_PATH"))
	}
	files := &loader{dir: dir, rules: p.bundling.Rules, anyFile: p.ByAuthor, define: o.Define, reads: script.NewReads()}
	o.Plugins = append(o.Plugins, api.Plugin{Name: "files", Setup: func(b api.PluginBuild) { b.OnLoad(api.OnLoadOptions{Filter: ".", Namespace: "file"}, files.load) }})
	built := api.Build(o)
	if len(built.Errors) == 0 && isWorker && !exportsDefault(built.Metafile) { // Its variables must not become globals, where its env is.
		o.Format = api.FormatIIFE
		built = api.Build(o)
	}
	if len(built.Errors) > 0 {
		return nil, errors.New(strings.Join(p.describe(built.Errors), "\n"))
	}
	b := &Bundle{Script: built.OutputFiles[0].Contents, Reads: files.reads, Warnings: p.describe(built.Warnings), libraries: files.libraries}
	if isWorker || p.File != "" {
		b.Script = files.reads.Env(p.Secrets, p.HasProcess).AddTo(b.Script)
	}
	// The path of the entry may lead through a link that a release replaces.
	if b.Sources = append(files.sources, p.Entry); p.File != "" {
		b.Sources = append(b.Sources, p.File)
	}
	if !script.Is(b.Script) {
		return nil, fmt.Errorf(`%s: export default, addEventListener("fetch", …) or a comment /* edgecache … */ expected`, p.Entry)
	}
	return b, nil
}

func exportsDefault(metafile string) bool {
	var said struct {
		Outputs map[string]struct{ Exports []string }
	}
	_ = json.Unmarshal([]byte(metafile), &said) // esbuild has written it
	return slices.Contains(said.Outputs["script"+BundleSuffix].Exports, "default")
}

func realPath(path string) (string, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return "", err
	}
	return filepath.EvalSymlinks(path)
}

const mostMessages = 10

// nodeModules are the usual modules of Node.js. With nodejs_compat, Wrangler takes these names without node: too.
const nodeModules = "assert|async_hooks|buffer|crypto|dns|events|fs|http|https|net|os|path|querystring|stream|string_decoder|timers|tls|url|util|zlib"

var (
	lacksPlatform = regexp.MustCompile(`^Could not resolve "((node|cloudflare):|(` + nodeModules + `)["/]|__STATIC_CONTENT)|^No matching export in "edgecache:`)
	lacksPackage  = regexp.MustCompile(`^Could not resolve "[^./]`)
)

// describe quotes no line of a source, which may have a secret.
func (p *Project) describe(messages []api.Message) (lines []string) {
	for _, m := range messages[:min(len(messages), mostMessages)] {
		line := m.Text
		if lacksPlatform.MatchString(line) {
			line += "; edgecache has no modules of Node.js or Cloudflare, apart from their env, so a library expected"
		} else if lacksPackage.MatchString(line) {
			line += "; if it is a package, run npm install"
		}
		if at := m.Location; at != nil {
			line = fmt.Sprintf("%s:%d:%d: %s", p.path(at.File), at.Line, at.Column+1, line)
		}
		lines = append(lines, line)
	}
	return lines
}

// A loader sees each file that a project imports. The node bundles with its own permissions, so an
// import must not carry a token or a key into the sandbox. Code may lie anywhere, as in a monorepo. Data
// must lie in the project or in a package, and be JSON or one of the files that Wrangler would take.
type loader struct {
	dir     string
	rules   []rule
	anyFile bool
	define  map[string]string

	mu        sync.Mutex // protects the fields below
	sources   []string
	libraries []string
	reads     *script.Reads
}

var codeName = regexp.MustCompile(`\.([cm]?[jt]s|[jt]sx)$`)

// load returns no contents for a file that it leaves to esbuild.
func (l *loader) load(file api.OnLoadArgs) (result api.OnLoadResult, err error) {
	name, _ := filepath.Rel(l.dir, file.Path) // "" is not local
	inPackage := slices.Contains(strings.Split(filepath.ToSlash(name), "/"), "node_modules")
	l.mu.Lock()
	if inPackage {
		l.libraries = append(l.libraries, file.Path)
	} else {
		l.sources = append(l.sources, file.Path)
	}
	l.mu.Unlock()
	kind := typeOf(l.rules, filepath.ToSlash(name))
	switch isCode := codeName.MatchString(file.Path) && kind != "Text" && kind != "Data"; {
	case isCode && !inPackage:
		return result, l.noteReads(file.Path)
	case isCode:
	case !l.anyFile && !inPackage && !filepath.IsLocal(name):
		return result, fmt.Errorf("%s is data outside of the project's folder; a copy within it expected", name)
	case kind == "Text":
		text, err := os.ReadFile(file.Path)
		return api.OnLoadResult{Contents: new(string(text)), Loader: api.LoaderText}, err
	case kind == "Data":
		data, err := os.ReadFile(file.Path)
		code := fmt.Sprintf("export default Uint8Array.from(atob(%q), (c) => c.charCodeAt(0)).buffer", base64.StdEncoding.EncodeToString(data))
		return api.OnLoadResult{Contents: &code}, err
	case !l.anyFile && filepath.Ext(name) != ".json":
		return result, fmt.Errorf("%s cannot be imported; code, .json, .txt, .html, .sql, .bin or a rule of type Text or Data expected", name)
	}
	return result, nil
}

func (l *loader) noteReads(path string) error {
	text, err := os.ReadFile(path)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.reads.Add(path, text, l.define)
	return err
}
