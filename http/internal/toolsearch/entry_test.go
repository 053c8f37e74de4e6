package toolsearch_test

import (
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/edgecache/edgecache/http/internal/toolsearch"
)

func TestAnOddToolCostsOnlyItself(t *testing.T) {
	s := selectTools(document("a", `{"tools":["dig",{"description":"dig"},{"name":"dig_a","title":7,"inputSchema":[]},{"name":"dig_b"}]}`),
		document("b", `dig`), document("c", `{"server":{"private":true}}`))
	if got := names(s.Search("dig", 5)); got != "dig_a dig_b" || s.Unknown != 1 {
		t.Errorf("found %q, and %d are unknown", got, s.Unknown)
	}
}

func TestALongDescriptionIsSearchedFurtherThanItIsShown(t *testing.T) {
	hits := selectTools(server("a", "b: "+strings.Repeat("天", 1000)+" needle")).Search("needle", 1)
	if len(hits) != 1 || len(hits[0].Description) != 1023 || !utf8.ValidString(hits[0].Description) {
		t.Errorf("%+v", hits)
	}
}

func FuzzSearch(f *testing.F) {
	f.Add(`{"tools":[{"name":"getURLs_2","inputSchema":{"properties":{"天气":{"items":null}}}}]}`, "get 天")
	f.Add(`{"name":"É","skills":[{"id":"a-","tags":["'s"]}]}`, "İ\xff-ー")
	f.Fuzz(func(t *testing.T, content, query string) {
		for _, read := range []toolsearch.Reader{toolsearch.ReadTools, toolsearch.ReadSkills} {
			hits := toolsearch.NewCorpus(read).Select([]toolsearch.Document{document("a", content)}, plenty()).Search(query, 2)
			if len(hits) > 2 || len(hits) == 2 && !(hits[0].Score >= hits[1].Score) {
				t.Errorf("%+v", hits)
			}
		}
	})
}
