package plugincmd

import (
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/pdk"
	"github.com/edgecache/edgecache/plugins/builtin"
)

// follow makes the plan that of a copy of a built-in plugin. given reports whether
// the command line has a flag.
func (p *pluginPlan) follow(from string, given func(flag string) bool) error {
	original, err := builtin.Find(from, "")
	if err != nil {
		return fmt.Errorf("--from: %w", err)
	}
	if given("kind") && p.kind != original.Kind {
		return fmt.Errorf("--kind %s: %s is %s; leave --kind out", p.kind, original.Name, article(original.Kind))
	}
	if !given("lang") {
		p.lang = original.Languages[0]
	}
	if !slices.Contains(original.Languages, p.lang) {
		return fmt.Errorf("--lang %s: %s is written in %s", p.lang, original.Name, strings.Join(original.Languages, ", "))
	}
	if p.name == "" {
		p.name = original.Name
	}
	p.kind, p.original = original.Kind, &original
	return nil
}

// writeCopy writes the files of the original under the new name. In the repository,
// manifest and fixtures are above the folder of a language; here all is in one.
func (p *pluginPlan) writeCopy() error {
	files, err := p.original.Files()
	if err != nil {
		return err
	}
	return fs.WalkDir(files, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		text, err := fs.ReadFile(files, name)
		if err != nil {
			return err
		}
		source, isSource := strings.CutPrefix(name, p.lang+"/")
		switch {
		case name == p.original.Stem+".yaml":
			return p.create(p.name+".yaml", strings.Replace(string(text), "\nname: "+p.original.Stem+"\n", "\nname: "+p.name+"\n", 1))
		case strings.HasPrefix(name, "tests/"):
			return p.create(name, string(text))
		case !isSource || strings.Contains(source, ".wasm"):
			return nil
		case source == "README.md":
			return p.copyREADME(string(text))
		}
		return p.copySource(source, string(text))
	})
}

// ourImports begins the import paths of edgecache's packages.
const ourImports = `"github.com/edgecache/edgecache/`

// copySource writes a source file so that it finds the kit in the plugin's own
// folder, and the main source under its new name.
func (p *pluginPlan) copySource(name, text string) error {
	stem := p.original.Stem
	text = strings.NewReplacer(
		ourImports+"pdk/", `"`+p.name+"/pdk/",
		`"../../../pdk/`, `"./pdk/`, `../../../pdk/`, `pdk/`, // the second is the end of a longer way, from a subfolder
		`"`+stem+`.c"`, `"`+p.name+`.c"`, `"./`+stem+`"`, `"./`+p.name+`"`,
	).Replace(text)
	if strings.HasSuffix(name, "_test.go") && strings.Contains(text, ourImports) {
		return nil // it runs the module in edgecache's host, which only a clone has
	}
	if ext := path.Ext(name); slices.Contains([]string{stem + ext, stem + "_test" + ext, stem + ".test" + ext}, name) {
		name = p.name + strings.TrimPrefix(name, stem)
	}
	return p.create(name, text)
}

// buildSection begins the last part of an example's README, which is about the
// repository.
const buildSection = "## Build and test\n"

// manualLink matches a link from an example's README to a file of the repository.
var manualLink = regexp.MustCompile(`\[[^]]*\]\(\.\./\.\./\.\./([^)#]*)[^)]*\)`)

// withoutLinks names the files to which a README links, for readers without a clone.
func withoutLinks(readme string) string {
	return manualLink.ReplaceAllString(readme, "`$1` in edgecache's repository")
}

func (p *pluginPlan) copyREADME(text string) error {
	build, err := fs.ReadFile(pdk.Files, "new/copy.md")
	if err != nil {
		return err
	}
	_, text, _ = strings.Cut(text, "\n") // the title
	text, _, _ = strings.Cut(text, buildSection)
	text = strings.NewReplacer(builtin.Prefix+p.original.Name, p.name+".wasm", "`"+p.original.Stem+".yaml`", "`"+p.name+".yaml`").Replace(text)
	text = withoutLinks(text)
	return p.create("README.md", "# "+p.name+"\n"+text+buildSection+"\n"+p.fill(string(build)))
}
