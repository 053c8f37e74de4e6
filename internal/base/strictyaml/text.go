package strictyaml

import (
	"reflect"
	"strings"
)

// SetText sets the value of a key to the text of an environment variable or a
// flag. The text is a single value, a list with commas, or YAML. source names
// the variable or the flag.
func SetText(m *Mistakes, key string, v reflect.Value, source, text string) {
	m.from[key] = source
	if v.Kind() == reflect.Pointer {
		v.Set(reflect.New(v.Type().Elem()))
		v = v.Elem()
	}
	if IsScalar(v.Type()) {
		if err := setScalar(v, text); err != nil {
			m.Add(key, "%s", err)
		}
		return
	}
	if v.Kind() == reflect.Slice && IsScalar(v.Type().Elem()) && !strings.HasPrefix(strings.TrimSpace(text), "[") {
		setList(m, key, v, text)
		return
	}
	if v.Kind() == reflect.Slice || v.Kind() == reflect.Map {
		v.SetZero() // the new list or map replaces the old one
	}
	own := NewMistakes("", []byte(text))
	decodeText(own, []byte(text), v, key)
	for part := range own.keys {
		m.keys[part] = position{} // it is set, but not in the file
	}
	for _, e := range own.found {
		if rest, ok := strings.CutPrefix(e.key, key); ok && rest != "" {
			e.text = strings.TrimPrefix(rest, ".") + ": " + e.text
		}
		m.Add(key, "%s", e.text)
	}
}

// setList sets a list to values that are separated by commas.
func setList(m *Mistakes, key string, v reflect.Value, text string) {
	list := reflect.MakeSlice(v.Type(), 0, 4)
	for part := range strings.SplitSeq(text, ",") {
		if part = strings.TrimSpace(part); part == "" {
			continue
		}
		element := reflect.New(v.Type().Elem()).Elem()
		if err := setScalar(element, part); err != nil {
			m.Add(key, "%s", err)
		}
		list = reflect.Append(list, element)
	}
	v.Set(list)
}
