package strictyaml

import (
	"reflect"
	"strings"
	"testing"
	"time"
)

func TestAVariableSetsAKeyOfAnyType(t *testing.T) {
	var s settings
	v := reflect.ValueOf(&s).Elem()
	m := NewMistakes("", nil)
	for key, text := range map[string]string{
		"wait": "250ms", "hosts": "a, b,", "zones": "{eu: [c]}", "window": "{min: 4}", "name": "5",
	} {
		for _, f := range Fields(v) {
			if f.Key == key {
				SetText(m, key, f.Value, "X", text)
			}
		}
	}
	if err := m.Err(); err != nil {
		t.Fatal(err)
	}
	if s.Wait != 250*time.Millisecond || strings.Join(s.Hosts, "|") != "a|b" || s.Zones["eu"][0] != "c" || *s.Window != (window{4, 9}) || s.Name != "5" {
		t.Errorf("set to %+v, window %+v", s, s.Window)
	}
	if !m.IsSet("window.min") || m.IsSet("window.max") {
		t.Error("window.min alone was set")
	}
}

func TestAMistakeOfAVariableNamesIt(t *testing.T) {
	var s settings
	m := NewMistakes("", nil)
	SetText(m, "wait", reflect.ValueOf(&s.Wait).Elem(), "X_WAIT", "soon")
	m.Validate(func() {
		m.Add("wait", "more than 0 expected") // this follows from the first mistake
		m.Add("name", "empty")
	})
	want := "2 mistakes\nX_WAIT: wait: \"soon\": a duration like 250ms or 36h expected\nname: empty"
	if err := m.Err(); err == nil || err.Error() != want {
		t.Errorf("got:\n%v\nwant:\n%s", err, want)
	}
}
