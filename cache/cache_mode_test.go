package cache_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var (
	coreFile = regexp.MustCompile(`^(lookup|fill|entry|records|memory|refresher)[._]|^(core|core_entries|fence|disk_timeline|upstream|upstream_freshness)\.go`)
	// modeName matches the names by which code can tell a mirror or a leaf, or reach its state.
	modeName = regexp.MustCompile(`^(Exact|KindResponse|isMirror|mirrors?|mirrorMode|bodies|parentSource|inherited|IsLeaf|leaf|leafMode|parent)$`)
)

// mayAskForTheMode has the functions of the core that no step of sourceMode would make simpler.
var mayAskForTheMode = map[string]string{
	"lookupUnsynced":    "it goes by the query, before a source is chosen",
	"resolve":           "a far leaf asks for all sources at once",
	"freshnessPolicy":   "it states a fact for package freshness",
	"readFacts":         "it states facts for package freshness, in each hit",
	"awaitsFeed":        "it states a fact for package freshness, in each hit",
	"negative":          "it goes by the record, which knows no source",
	"putLocked":         "it goes by the record, which knows no source",
	"dueAt":             "the refresh policy of a leaf differs in one case",
	"wantsCopy":         "the refresh policy of a mirror differs in one case",
	"refetchWarmLocked": "the refresh policy of a leaf differs in one case",
	"notifyFollowers":   "it skips a search that would find nothing",
}

func TestTheCoreDoesNotAskForTheMode(t *testing.T) {
	paths, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	files, unneeded := token.NewFileSet(), maps.Clone(mayAskForTheMode)
	for _, path := range paths {
		if !coreFile.MatchString(path) || strings.HasSuffix(path, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(files, path, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for _, decl := range file.Decls {
			fn, ok := decl.(*ast.FuncDecl)
			if !ok {
				continue
			}
			for node := range ast.Preorder(fn) {
				id, ok := node.(*ast.Ident)
				if !ok || !modeName.MatchString(id.Name) {
					continue
				}
				delete(unneeded, fn.Name.Name)
				if mayAskForTheMode[fn.Name.Name] == "" {
					t.Errorf("%s: %s uses %s; put that rule into the mode, see sourceMode", files.Position(id.Pos()), fn.Name, id)
				}
			}
		}
	}
	for name := range unneeded {
		t.Errorf("%s no longer asks for the mode; remove it from mayAskForTheMode", name)
	}
}
