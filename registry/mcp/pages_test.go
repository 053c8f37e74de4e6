package mcp_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
)

func TestAListEndsOnlyWhereTheRegistrySaysSo(t *testing.T) {
	page := func(name, metadata string) string {
		if name != "" {
			name = `{"server": {"name": "` + name + `", "version": "1"}}`
		}
		return `{"servers": [` + name + `], "metadata": {` + metadata + `}}`
	}
	for want, pages := range map[string]map[string]string{
		"[a.b/a a.b/z] <nil>":                  {"": page("a.b/a", `"nextCursor": "2"`), "2": page("", `"nextCursor": "3"`), "3": page("a.b/z", "")},
		"[a.b/a a.b/y] <nil>":                  {"": page("a.b/a", `"next_cursor": "2"`), "2": page("a.b/y", "")},
		"[a.b/a] <nil>":                        {"": page("a.b/a", `"nextCursor": "2"`), "2": page("", `"nextCursor": "2"`)},
		"the flat form":                        {"": `{"servers": [{"name": "a.b/a", "version": "1"}]}`},
		"no entry of the registry can be read": {"": `{"servers": [{"server": {"name": "a.b/a"}}]}`},
	} {
		s := start(t)
		s.SetFault(func(w http.ResponseWriter, r *http.Request, _ http.Handler) {
			fmt.Fprint(w, pages[r.FormValue("cursor")])
		})
		names, err := open(t, s.URL(), "", nil).List(t.Context())
		if got := fmt.Sprint(names, err); !strings.Contains(got, want) {
			t.Errorf("%s; want %s", got, want)
		}
	}
}
