package plugincmd

import (
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/plugins/adapter"
)

func TestAChangeIsShownByItsField(t *testing.T) {
	type object = map[string]any
	poll := func(note string, instances ...any) fields {
		return fieldsOf(&adapter.Case{Emits: []adapter.Emit{{Upsert: object{"name": "web", "note": strings.Repeat("x", 300) + note, "instances": instances}}}})
	}
	got := changes(poll("old", object{"id": "a"}, object{"id": "b", "port": 80}), poll("new", object{"id": "b", "port": 81}))
	const web = " emits[web].upsert."
	start := `note: …` + strings.Repeat("x", mostShown/2)
	want := []string{"-" + web + `instances[a].id: "a"`, "-" + web + "instances[b].port: 80", "+" + web + "instances[b].port: 81", "-" + web + start + `old"`, "+" + web + start + `new"`}
	if !slices.Equal(got, want) {
		t.Errorf("%q\nwant %q", got, want)
	}
}
