package script_test

import (
	"testing"

	"github.com/edgecache/edgecache/plugins/script"
)

func TestAWorkerIsKnownByItsEntry(t *testing.T) {
	for text, want := range map[string]string{
		`export default {fetch}`:                                          "module",
		`var a={fetch};export{a as default};`:                             "module",
		"import a from 'a'\naddEventListener('fetch', a)":                 "module",
		`addEventListener( "fetch", a); const page = "to export default"`: "classic",
		`export function filter() {}`:                                     "",
		`/* edgecache {name: a, kind: handler} */ export default {fetch}`: "",
		"\x00asm export default":                                          "",
	} {
		got := ""
		if script.IsWorker([]byte(text)) {
			got = map[bool]string{true: "classic", false: "module"}[script.IsClassic([]byte(text))]
		}
		if got != want {
			t.Errorf("%s is %q, want %q", text, got, want)
		}
	}
}
