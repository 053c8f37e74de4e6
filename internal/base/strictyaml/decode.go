package strictyaml

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/base/textfile"
)

// maxNodes bounds the nodes of one document, with each alias counted in full.
const maxNodes = 100_000

// A Chooser is a struct whose keys depend on the values of some of them. Choose
// gets the text of each key that has a single value, and returns the keys to
// read. Its error begins with the key that is wrong, as in "type: …".
type Chooser interface {
	Choose(texts map[string]string) ([]Field, error)
}

// A Defaulter is a struct that has defaults of its own, wherever it occurs, for
// example in a list.
type Defaulter interface {
	SetDefaults()
}

// maxFile bounds the bytes of a document that is read into a struct.
const maxFile = 4 << 20

// Read reads the document in a file into what dst points to. The error lists
// all mistakes.
func Read(path string, dst any) error {
	text, err := textfile.Read(path)
	if err != nil {
		return err
	}
	return unmarshal(path, text, dst)
}

// Unmarshal does the same as [Read], for a text in UTF-8.
func Unmarshal(text []byte, dst any) error { return unmarshal("", text, dst) }

func unmarshal(path string, text []byte, dst any) error {
	m := NewMistakes(path, text)
	Decode(m, text, dst)
	return m.Err()
}

// Decode reads one YAML document into what dst points to. Fields that the
// document does not set stay as they are.
func Decode(m *Mistakes, text []byte, dst any) {
	decodeText(m, text, reflect.ValueOf(dst).Elem(), "")
}

func decodeText(m *Mistakes, text []byte, v reflect.Value, path string) {
	d, err := parse(text, maxFile, 0)
	for _, e := range errorsOf(err) {
		m.at(joinPath(path, e.Path), position{e.Line, e.Column}, "%s", e.Err)
	}
	if d != nil && d.root != nil {
		(&decoder{mistakes: m}).decode(d.root, v, path)
	}
}

// errorsOf returns the single mistakes in an error of [Parse].
func errorsOf(err error) []*Error {
	if one, ok := err.(*Error); ok {
		return []*Error{one}
	}
	var list []*Error
	if many, ok := err.(interface{ Unwrap() []error }); ok {
		for _, e := range many.Unwrap() {
			list = append(list, errorsOf(e)...)
		}
	}
	return list
}

// A decoder reads nodes into structs with yaml tags. It is strict, and
// continues after a mistake, so that it finds all of them.
type decoder struct {
	mistakes *Mistakes
	nodes    int
}

// decode reads n into v. Where the node has no value, v stays as it is. path is
// the key that leads to the node.
func (d *decoder) decode(n *node, v reflect.Value, path string) {
	if d.nodes++; d.nodes > maxNodes {
		if d.nodes == maxNodes+1 {
			d.mistakes.at(path, n.position, "more than %d values", maxNodes)
		}
		return
	}
	if n.kind == kindNull {
		return
	}
	d.mistakes.seen(path, n.position)
	d.value(n, v, path)
}

func (d *decoder) value(n *node, v reflect.Value, path string) {
	if v.Kind() == reflect.Pointer {
		if v.IsNil() {
			v.Set(reflect.New(v.Type().Elem()))
		}
		d.value(n, v.Elem(), path)
		return
	}
	switch dst := v.Addr().Interface().(type) {
	case Chooser:
		d.choose(n, dst, path)
		return
	case Defaulter:
		dst.SetDefaults()
	case interface{ UnmarshalYAML(func(any) error) error }:
		if err := dst.UnmarshalYAML(func(to any) error { return d.into(n, to) }); err != nil {
			d.mistakes.at(path, n.position, "%s", err)
		}
		return
	}
	switch {
	case IsScalar(v.Type()):
		d.scalar(n, v, path)
	case v.Kind() == reflect.Struct:
		d.object(n, path, Fields(v))
	case v.Kind() == reflect.Slice:
		d.list(n, v, path)
	case v.Kind() == reflect.Map:
		d.table(n, v, path)
	case v.Kind() == reflect.Interface:
		d.any(n, v, path)
	default:
		d.mistakes.at(path, n.position, "a value of type %s cannot be read", v.Type())
	}
}

// into reads n for a type that decides itself which forms it accepts.
func (d *decoder) into(n *node, to any) error {
	own := &decoder{mistakes: NewMistakes("", nil), nodes: d.nodes}
	own.decode(n, reflect.ValueOf(to).Elem(), "")
	d.nodes = own.nodes
	if len(own.mistakes.found) == 0 {
		return nil
	}
	first := own.mistakes.found[0]
	return errors.New(strings.TrimPrefix(first.key+": "+first.text, ": "))
}

// object reads a mapping into the given fields, which may be of several
// structs.
func (d *decoder) object(n *node, path string, fields []Field) {
	if n.kind != kindMap {
		d.mistakes.at(path, n.position, "keys and values expected, found %s", n.describe())
		return
	}
	byKey := make(map[string]Field, len(fields))
	for _, f := range fields {
		byKey[f.Key] = f
	}
	for _, p := range n.pairs {
		f, ok := byKey[p.key]
		switch {
		case ok:
			d.decode(p.value, f.Value, joinPath(path, p.key))
		case path == "" && slices.Contains(d.mistakes.Later, p.key):
			d.mistakes.at(p.key, p.position, "not in this version")
		default:
			offered := slices.DeleteFunc(slices.Clone(fields), func(f Field) bool { return f.Refused })
			known := inSections(p.key, offered)
			if known == nil {
				for _, f := range offered {
					known = append(known, f.Key)
				}
			}
			d.mistakes.at(joinPath(path, shownKey(p.key)), p.position, "%s", UnknownKey(p.key, known))
		}
	}
}

// inSections returns the paths at which the sections among the fields have a key.
func inSections(key string, fields []Field) (paths []string) {
	for _, f := range fields {
		if f.Key == key {
			paths = append(paths, key)
		} else if f.Value.Kind() == reflect.Struct {
			for _, path := range inSections(key, Fields(f.Value)) {
				paths = append(paths, f.Key+"."+path)
			}
		}
	}
	return paths
}

// choose reads a mapping into the fields that dst chooses.
func (d *decoder) choose(n *node, dst Chooser, path string) {
	texts := map[string]string{}
	for _, p := range n.pairs {
		if p.value.kind <= kindText {
			d.mistakes.seen(joinPath(path, p.key), p.value.position)
			texts[p.key] = p.value.text
		}
	}
	fields, err := dst.Choose(texts)
	if err != nil && n.kind == kindMap {
		d.mistakes.Section(path, err)
		return
	}
	d.object(n, path, fields)
}

func (d *decoder) list(n *node, v reflect.Value, path string) {
	if n.kind != kindList {
		d.mistakes.at(path, n.position, "a list expected, found %s", n.describe())
		return
	}
	out := reflect.MakeSlice(v.Type(), len(n.items), len(n.items))
	for i, item := range n.items {
		d.decode(item, out.Index(i), fmt.Sprintf("%s[%d]", path, i))
	}
	v.Set(out)
}

func (d *decoder) table(n *node, v reflect.Value, path string) {
	if n.kind != kindMap {
		d.mistakes.at(path, n.position, "keys and values expected, found %s", n.describe())
		return
	}
	out := reflect.MakeMap(v.Type())
	for _, p := range n.pairs {
		element := reflect.New(v.Type().Elem()).Elem()
		d.decode(p.value, element, joinPath(path, p.key))
		out.SetMapIndex(reflect.ValueOf(p.key).Convert(v.Type().Key()), element)
	}
	v.Set(out)
}

// any reads a value into an interface. The value's form decides its type.
func (d *decoder) any(n *node, v reflect.Value, path string) {
	var to reflect.Value
	switch n.kind {
	case kindMap:
		to = reflect.New(reflect.TypeFor[map[string]any]()).Elem()
		d.table(n, to, path)
	case kindList:
		to = reflect.New(reflect.TypeFor[[]any]()).Elem()
		d.list(n, to, path)
	default:
		to = reflect.ValueOf(n.plain())
	}
	v.Set(to)
}

// A Field is one key of a section, with the variable for its value.
type Field struct {
	Key   string
	Value reflect.Value
	Quiet bool // left out of listings while it is empty
	// Refused says that a [Chooser] reads the key only to say why it refuses it. The message
	// about an unknown key does not name it.
	Refused bool
}

// Fields returns the tagged fields of a struct, including those of inlined
// structs.
func Fields(v reflect.Value) []Field {
	var out []Field
	for i := range v.NumField() {
		key, options, _ := strings.Cut(v.Type().Field(i).Tag.Get("yaml"), ",")
		switch {
		case key == "-":
		case strings.Contains(options, "inline"):
			out = append(out, Fields(v.Field(i))...)
		case key != "":
			out = append(out, Field{Key: key, Value: v.Field(i), Quiet: strings.Contains(options, "omitempty")})
		}
	}
	return out
}

func joinPath(path, key string) string {
	if path == "" {
		return key
	}
	return path + "." + key
}
