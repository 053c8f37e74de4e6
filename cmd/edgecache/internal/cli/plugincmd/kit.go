package plugincmd

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	_ "embed"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/goccy/go-yaml"

	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/internal/model/releases"
	"github.com/edgecache/edgecache/pdk"
)

// These are paths in a plugin's folder.
const (
	markFile    = "pdk/kit.yaml"
	licenseFile = "pdk/LICENSE"
	typesFile   = "edgecache.d.ts" // all of a script's kit, since jsconfig.json is the author's to change
)

// A kitMark says which kit a plugin's folder has. Its sums tell the author's edits from the
// changes between two releases.
type kitMark struct {
	Version  string            `yaml:"version"` // of the program that has copied the kit; "": it has left no mark
	Language string            `yaml:"language"`
	Kind     string            `yaml:"kind"`  // "" for JavaScript, where all kinds have the same kit
	Files    map[string]string `yaml:"files"` // the sum of each file as it was copied
}

// kitFiles are texts by their paths in a plugin's folder.
type kitFiles map[string][]byte

// kitOf returns this program's kit for a plugin, with the licence. It includes the files that
// the plugin does not need if also says so. A Go package imports the kit below importPath.
func kitOf(lang, kind, importPath string, also func(name string) bool) (kitFiles, error) {
	p := pluginPlan{lang: lang, kind: kind}
	from := map[string]string{licenseFile: "LICENSE"}
	err := fs.WalkDir(pdk.Files, lang, func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil || d.IsDir():
			return err
		case name == "js/"+typesFile:
			from[typesFile] = name
		case lang == "js" || p.kitTest(path.Base(name)):
		case p.needs(strings.TrimPrefix(name, lang+"/")) || also("pdk/"+name):
			from["pdk/"+name] = name
		}
		return nil
	})
	files := kitFiles{}
	for to, name := range from {
		text, failed := fs.ReadFile(pdk.Files, name)
		files[to], err = bytes.ReplaceAll(text, []byte(ourImports+"pdk/"), []byte(`"`+importPath+"/pdk/")), cmp.Or(err, failed)
	}
	return files, err
}

func (k kitFiles) sums() map[string]string {
	sums := map[string]string{}
	for name, text := range k {
		sums[name] = kitSum(text)
	}
	return sums
}

var kitImport = regexp.MustCompile(`"[^"\s]*/pdk/go\b`)

// kitSum returns a sum that ignores what git on Windows does to a text, and the name of the
// plugin's Go module. Marks on disk have such sums, so this must not change.
func kitSum(text []byte) string {
	text = kitImport.ReplaceAll(textfile.LineFeeds(textfile.Decode(text)), []byte(`"pdk/go`))
	sum := sha256.Sum256(text)
	return fmt.Sprintf("%x", sum[:8])
}

// markOf returns the text of the mark for a kit that the program of a version copies.
func markOf(files kitFiles, lang, kind, version string) []byte {
	text := fmt.Appendf(nil, "# This says which copy of edgecache's plugin kit is here. `edgecache plugin update` needs it: keep it, and do not edit it.\n"+
		"version: %q\nlanguage: %s\n", version, lang)
	if lang != "js" {
		text = fmt.Appendf(text, "kind: %s\n", kind)
	}
	text = append(text, "files:\n"...)
	for _, name := range slices.Sorted(maps.Keys(files)) {
		text = fmt.Appendf(text, "  %s: %q\n", name, kitSum(files[name]))
	}
	return text
}

// readMark returns the mark in a plugin's folder. Without one, it tells language and kind from the files.
func readMark(dir string) (m kitMark, err error) {
	file := filepath.Join(dir, markFile)
	text, err := textfile.Read(file)
	if errors.Is(err, fs.ErrNotExist) {
		return unmarkedKit(dir)
	}
	if err == nil { // a later release may add keys
		if err = cmp.Or(yaml.Unmarshal(textfile.LineFeeds(text), &m), m.validate()); err != nil {
			what, _, _ := strings.Cut(err.Error(), "\n") // an excerpt follows
			err = fmt.Errorf("%s: %s", file, what)
		}
	}
	if err != nil {
		return m, fmt.Errorf("%w; restore that file, or delete it", err)
	}
	return m, nil
}

var aKitSum = regexp.MustCompile(`^[0-9a-f]{16}$`)

func (m *kitMark) validate() error {
	_, known := languages[m.Language]
	switch {
	case !releases.IsOrdered(m.Version):
		return fmt.Errorf("version: %q: a version of edgecache expected", m.Version)
	case !known:
		return fmt.Errorf("language: %q: js, go, rust, as or c expected", m.Language)
	case article(m.Kind) == "" && m.Language != "js":
		return fmt.Errorf("kind: %q: filter, handler or adapter expected", m.Kind)
	case len(m.Files) == 0:
		return errors.New("files: the kit's files expected")
	}
	for name, sum := range m.Files {
		if !m.owns(name) || !aKitSum.MatchString(sum) {
			return fmt.Errorf("files: %q: a file of the kit with its sum expected", name)
		}
	}
	return nil
}

// owns reports whether a path is at a place where the kit has files.
func (m *kitMark) owns(name string) bool {
	if m.Language == "js" {
		return name == typesFile || name == licenseFile
	}
	return name == licenseFile || fs.ValidPath(name) && strings.HasPrefix(name, "pdk/"+m.Language+"/") && !strings.Contains(name, `\`)
}

// origin says for people where the kit has come from.
func (m *kitMark) origin() string { return "edgecache " + cmp.Or(m.Version, "0.6 or older") }

// unmarkedFiles has a line with the path and the sum of each file that the releases up to 0.6
// have copied. Later releases leave a mark, so this list is complete.
//
//go:embed kit_unmarked.txt
var unmarkedFiles string

// copied returns the sums that each file of the kit has if nobody has edited it.
func (m *kitMark) copied() map[string][]string {
	sums := map[string][]string{}
	for name, sum := range m.Files {
		sums[name] = []string{sum}
	}
	for line := range strings.Lines(unmarkedFiles) {
		if name, sum, _ := strings.Cut(strings.TrimSpace(line), " "); m.Version == "" && m.owns(name) {
			sums[name] = append(sums[name], sum)
		}
	}
	return sums
}

// kitSigns has a file by which each kit is known. An adapter also has the files of a filter, so it comes first.
var kitSigns = []struct{ file, lang, kind string }{
	{"pdk/go/adapter/adapter.go", "go", "adapter"}, {"pdk/go/handler/handler.go", "go", "handler"}, {"pdk/go/filter.go", "go", "filter"},
	{"pdk/rust/adapter.rs", "rust", "adapter"}, {"pdk/rust/handler.rs", "rust", "handler"}, {"pdk/rust/edgecache.rs", "rust", "filter"},
	{"pdk/c/edgecache_adapter.h", "c", "adapter"}, {"pdk/c/edgecache.h", "c", "filter"},
	{"pdk/as/adapter.ts", "as", "adapter"}, {"pdk/as/edgecache.ts", "as", "filter"},
	{typesFile, "js", ""},
}

func unmarkedKit(dir string) (m kitMark, err error) {
	for _, sign := range kitSigns {
		switch {
		case !exists(dir, sign.file):
		case m.Language == "":
			m.Language, m.Kind = sign.lang, sign.kind
		case m.Language != sign.lang:
			return m, fmt.Errorf("%s has the kits of several languages, as edgecache's own repository does; the folder of one plugin expected", dir)
		}
	}
	if m.Language == "" {
		return m, fmt.Errorf("%s has no kit; a folder that edgecache plugin new has made expected, with pdk or %s in it", dir, typesFile)
	}
	return m, nil
}

func exists(dir, name string) bool {
	_, err := os.Lstat(filepath.Join(dir, name))
	return err == nil
}

// kitNote says that an update would change the kit in a folder, or is "". A folder need not have a kit.
func kitNote(dir, version string) string {
	m, err := readMark(dir)
	if err != nil || m.isNewer(version) {
		return ""
	}
	files, err := kitOf(m.Language, m.Kind, "plugin", func(name string) bool { return m.Files[name] != "" })
	if err != nil || maps.Equal(files.sums(), m.Files) {
		return ""
	}
	return fmt.Sprintf("the kit in %s is from %s; edgecache plugin update %[1]s brings in that of this program", dir, m.origin())
}

// isNewer reports whether the kit is from a later program than that of a version.
func (m *kitMark) isNewer(version string) bool { return releases.Compare(m.Version, version) > 0 }
