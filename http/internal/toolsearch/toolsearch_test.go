package toolsearch_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/http/internal/toolsearch"
)

func TestAToolIsFoundIfItHasAllWords(t *testing.T) {
	index := toolsearch.NewIndex([]byte(`{"tools":[
		{"name":"read_file","description":"Reads a file"},{"name":"write_file","title":"Save"},{"name":"dig","description":"Reads DNS"}]}`))
	for search, want := range map[string][]int{"": {0, 1, 2}, "FILE": {0, 1}, "reads file": {0}, "save dns": nil, "ns": {2}, "none": nil} {
		if got := index.Find(nil, toolsearch.Words(search)); !slices.Equal(got, want) {
			t.Errorf("%q finds %v, want %v", search, got, want)
		}
	}
}

func TestRepetitionsAddNoWork(t *testing.T) {
	if got, want := toolsearch.Words(strings.Repeat("e E file a ", 500)), []string{"file", "e", "a"}; !slices.Equal(got, want) {
		t.Errorf("%d words, want %q", len(got), want)
	}
	if got, want := toolsearch.Glob("aa"+strings.Repeat("*", 4000)+"??**"), "aa*??*"; got != want {
		t.Errorf("the glob is %.20q, want %q", got, want)
	}
}
