package tools_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry/tools"
)

func TestWhereAListEnds(t *testing.T) {
	const (
		older = `"result":{"protocolVersion":"2025-11-25","capabilities":{"tools":{}}}`
		newer = `"result":` + discovered
		first = `"result":{"tools":[{"name":"a"}],"nextCursor":""}`
		next  = `"result":{"tools":[{"name":"b"}]}`
	)
	for name, row := range map[string]struct{ hello, first, next, want string }{
		"an empty cursor":                 {newer, first, next, "a b"},
		"an empty cursor of 2025":         {older, first, next, "a"},
		"an empty cursor that is none":    {newer, first, first, "a"},
		"an empty cursor that is refused": {newer, first, `"error":{"code":-32602}`, "a"},
		"a failure behind it":             {newer, first, `"error":{"code":-32603}`, "failure"},
		"an empty page":                   {older, `"result":{"tools":[],"nextCursor":"x"}`, next, "b"},
		"no result":                       {older, `"result":null`, next, "failure"},
		"a question":                      {newer, `"result":{"resultType":"input_required"}`, next, "failure"},
	} {
		url := serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			var m struct {
				ID     int
				Method string
				Params struct{ Cursor *string }
			}
			_ = json.NewDecoder(r.Body).Decode(&m) // what is missing gets the hello
			said := row.hello
			if m.Params.Cursor != nil {
				said = row.next
			} else if m.Method == "tools/list" {
				said = row.first
			}
			w.Header().Set("Content-Type", "application/json")
			fmt.Fprintf(w, "\ufeff{\"id\":%d,%s}", m.ID, said) // a byte order mark does no harm
		}))
		got := "failure"
		rec, err := lookup(t, open(t, func(o *tools.Options) { o.Timeout = testkit.Patience }, tools.Server{Name: "w", URL: url}), "w")
		if err == nil {
			got = names(read(t, rec))
		}
		if got != row.want {
			t.Errorf("%s: %q, %v; want %q", name, got, err, row.want)
		}
	}
}
