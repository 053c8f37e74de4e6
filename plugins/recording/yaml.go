package recording

import (
	"encoding/json"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// YAML returns a fixture as YAML. The library that reads YAML cannot do that: it writes
// texts with carriage returns, tabs or outer spaces so that they come back changed.
func YAML(fixture any) ([]byte, error) {
	w := &writer{}
	w.block(entriesOf(reflect.Indirect(reflect.ValueOf(fixture))), "", "")
	return w.text, w.err
}

type writer struct {
	text []byte
	err  error
}

// An entry is a field, a pair of a map, or an item of a list.
type entry struct {
	key   *string // nil: an item
	value reflect.Value
}

func entriesOf(v reflect.Value) (list []entry) {
	switch v.Kind() {
	case reflect.Slice:
		for _, item := range v.Seq2() {
			list = append(list, entry{nil, item})
		}
	case reflect.Map:
		for key, value := range v.Seq2() {
			list = append(list, entry{new(key.String()), value})
		}
		slices.SortFunc(list, func(a, b entry) int { return strings.Compare(*a.key, *b.key) })
	case reflect.Struct:
		for field, value := range v.Fields() {
			key, option, _ := strings.Cut(field.Tag.Get("yaml"), ",")
			if key != "" && key != "-" && (option != "omitempty" || !isEmpty(value)) {
				list = append(list, entry{&key, value})
			}
		}
	}
	return list
}

func isEmpty(v reflect.Value) bool {
	return v.IsZero() || (v.Kind() == reflect.Map || v.Kind() == reflect.Slice) && v.Len() == 0
}

// block writes a line or more for each entry. The first line begins with first, and the
// others with indent.
func (w *writer) block(entries []entry, first, indent string) {
	for _, e := range entries {
		line, v := first+"-", e.value
		if first = indent; e.key != nil {
			line = strings.TrimSuffix(line, "-") + w.quoted(*e.key) + ":"
		}
		for v.Kind() == reflect.Pointer || v.Kind() == reflect.Interface {
			v = v.Elem()
		}
		switch inner := entriesOf(v); {
		case len(inner) == 0:
			w.text = append(w.text, line+" "+w.scalar(v)+"\n"...)
		case e.key == nil:
			w.block(inner, line+" ", indent+"  ")
		default:
			w.text = append(w.text, line+"\n"...)
			w.block(inner, indent+"  ", indent+"  ")
		}
	}
}

func (w *writer) scalar(v reflect.Value) string {
	switch v.Kind() {
	case reflect.Invalid:
		return "null"
	case reflect.Slice:
		return "[]"
	case reflect.Map, reflect.Struct:
		return "{}"
	case reflect.String:
		return w.quoted(v.String())
	case reflect.Float64:
		return strconv.FormatFloat(v.Float(), 'f', -1, 64)
	}
	return fmt.Sprint(v)
}

// A text needs no quotes if it matches plain, and not special.
var (
	plain   = regexp.MustCompile(`^[A-Za-z][!-~]*( [!-~]+)*$`)
	special = regexp.MustCompile(`(?i)^(null|true|false|yes|no|on|off|y|n)$|: |:$| #|<<|[][{}]`)
)

func (w *writer) quoted(text string) string {
	if plain.MatchString(text) && !special.MatchString(text) {
		return text
	}
	if !utf8.ValidString(text) {
		w.err = fmt.Errorf("%.100q is not UTF-8, which a fixture cannot have", text)
	}
	return strconv.Quote(text)
}

// Form decodes a JSON object for a fixture.
func Form(text []byte) (form map[string]any, err error) {
	if err := json.Unmarshal(text, &form); err != nil {
		return nil, err
	}
	return whole(form).(map[string]any), nil
}

// whole turns numbers without a fraction into integers, so that YAML writes
// them without a decimal point.
func whole(value any) any {
	switch v := value.(type) {
	case map[string]any:
		for key := range v {
			v[key] = whole(v[key])
		}
	case []any:
		for i := range v {
			v[i] = whole(v[i])
		}
	case float64:
		if n := int64(v); float64(n) == v {
			return n
		}
	}
	return value
}
