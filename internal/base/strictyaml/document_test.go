package strictyaml

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
)

// A settings has a field of each type that documents are read into.
type settings struct {
	Name   string                   `yaml:"name"`
	Wait   time.Duration            `yaml:"wait"`
	Hosts  []string                 `yaml:"hosts"`
	Zones  map[string][]string      `yaml:"zones"`
	Window *window                  `yaml:"window"`
	Shapes []shape                  `yaml:"shapes"`
	Any    any                      `yaml:"any"`
	On     bool                     `yaml:"on"`
	Limits map[string]time.Duration `yaml:"limits,omitempty"`
}

type window struct {
	Min int `yaml:"min"`
	Max int `yaml:"max"`
}

func (w *window) SetDefaults() { *w = window{Min: 1, Max: 9} }

// A shape has a side or a radius, which depends on its kind.
type shape struct {
	Kind string `yaml:"kind"`
	size any
}

func (s *shape) Choose(texts map[string]string) ([]Field, error) {
	switch texts["kind"] {
	case "square":
		s.size = &struct {
			Side int `yaml:"side"`
		}{}
	case "circle":
		s.size = &struct {
			Radius int `yaml:"radius"`
		}{}
	default:
		return nil, errors.New("kind: square or circle expected")
	}
	return append(Fields(reflect.ValueOf(s).Elem()), Fields(reflect.ValueOf(s.size).Elem())...), nil
}

// read returns what a document sets, and its mistakes.
func read(text string) (settings, string) {
	m := NewMistakes("x.yaml", []byte(text))
	s := settings{Wait: time.Second}
	Decode(m, []byte(text), &s)
	if err := m.Err(); err != nil {
		return s, err.Error()
	}
	return s, ""
}

func TestADocumentIsReadIntoAStruct(t *testing.T) {
	got, wrong := read(`
name: a
hosts: [x, y]
zones: {eu: [b]}
window: {max: 5}
shapes:
  - {kind: square, side: 3}
  - &round {kind: circle, radius: 4}
  - {<<: *round, radius: 6}
`)
	if wrong != "" {
		t.Fatal(wrong)
	}
	sizes := fmt.Sprint(got.Shapes[0].size, got.Shapes[1].size, got.Shapes[2].size)
	if got.Name != "a" || got.Wait != time.Second || len(got.Hosts) != 2 || got.Zones["eu"][0] != "b" || *got.Window != (window{1, 5}) || sizes != "&{3} &{4} &{6}" {
		t.Errorf("read as %+v, window %+v, sizes %s", got, got.Window, sizes)
	}
}

func TestAllMistakesAreToldInTheirOrder(t *testing.T) {
	_, got := read("nam: a\nwait: 5\nshapes: [{kind: oval}, {kind: square, radius: 1}]\n")
	at := 0
	for _, want := range []string{
		"4 mistakes\n", "x.yaml:1:1: nam: unknown key; did you mean name?\n    1 | nam: …\n        ^\n",
		"x.yaml:2:7: wait: \"5\": a duration like 250ms or 36h expected\n",
		"x.yaml:3:17: shapes[0].kind: square or circle expected\n",
		"x.yaml:3:39: shapes[1].radius: unknown key; ",
	} {
		found := strings.Index(got[at:], want)
		if found < 0 {
			t.Fatalf("%q is missing behind byte %d of:\n%s", want, at, got)
		}
		at += found
	}
}

func TestHostileDocumentsAreRefusedCheaply(t *testing.T) {
	testkit.WithoutRace(t)
	for name, text := range map[string]string{
		"deep":     "a: " + strings.Repeat("[", 100_000),
		"big":      strings.Repeat("#", maxFile+1),
		"many":     strings.Repeat("x: y\n", 1000),
		"wide":     "hosts: [" + strings.Repeat("x,", maxNodes) + "x]",
		"laughing": laughs(40),
	} {
		if _, wrong := read(text); wrong == "" || len(wrong) > 30_000 {
			t.Errorf("%s: the message has %d bytes", name, len(wrong))
		}
	}
}

// laughs returns a document of lists, each of which refers to the one before
// twice.
func laughs(n int) string {
	var b strings.Builder
	b.WriteString("any:\n- &a0 [x]\n")
	for i := range n {
		fmt.Fprintf(&b, "- &a%d [*a%d, *a%d]\n", i+1, i, i)
	}
	return b.String()
}

func TestMergeKeysCostWhatTheyBring(t *testing.T) {
	var b strings.Builder
	b.WriteString("shapes:\n- &a0 {kind: square, side: 1}\n")
	const most = 1000
	for i := range most {
		fmt.Fprintf(&b, "- &a%d {<<: [*a%d, *a%d], side: %d}\n", i+1, i, i, i)
	}
	got, wrong := read(b.String())
	if wrong != "" || len(got.Shapes) != most+1 || got.Shapes[most].Kind != "square" {
		t.Errorf("%d shapes, %.300s", len(got.Shapes), wrong)
	}
}

// Where a text is expected, the characters that were typed count. Numbers are
// decimal.
func TestAScalarIsWhatWasTyped(t *testing.T) {
	got, wrong := read(`
name: 1.10
wait: "250ms"
hosts: [0012, 123456789012345678, true, yes, 2024-01-31, 1e3, 0x1F, ~, 'a', !!str 7, 10.0.0.1:9100]
window: {min: 010, max: "0443"}
any: {a: [host:80, x :y, ::1, "b":1, c: d], n: 1.10, i: 5, h: 0x1f, z: 007, t: true}
on: Yes
`)
	if wrong != "" {
		t.Fatal(wrong)
	}
	if want := []string{"0012", "123456789012345678", "true", "yes", "2024-01-31", "1e3", "0x1F", "", "a", "7", "10.0.0.1:9100"}; !slices.Equal(got.Hosts, want) || got.Name != "1.10" {
		t.Errorf("name %q, hosts %q, want %q", got.Name, got.Hosts, want)
	}
	if *got.Window != (window{10, 443}) || !got.On || got.Wait != 250*time.Millisecond {
		t.Errorf("window %+v, on %v, wait %v", got.Window, got.On, got.Wait)
	}
	out, err := json.Marshal(got.Any)
	if want := `{"a":["host:80","x :y","::1",{"b":1},{"c":"d"}],"h":31,"i":5,"n":1.10,"t":true,"z":"007"}`; string(out) != want || err != nil {
		t.Errorf("any: %s, %v, want %s", out, err, want)
	}
}

func TestJSONKeepsOrderAndDigits(t *testing.T) {
	const text = "z: 1.40\na: 9007199254740993\nm: &x {k: 'yes', n: yes, t: True}\nl: |\n  text\nh: 0x10\ne: ~\nmerged: {<<: *x, k: own}\n1: key\nd: 2020-01-01\nb: !!str 12\n"
	const want = `{"z":1.40,"a":9007199254740993,"m":{"k":"yes","n":"yes","t":"True"},"l":"text\n","h":"0x10","e":null,"merged":{"k":"own","n":"yes","t":"True"},"1":"key","d":"2020-01-01","b":"12"}`
	d, err := Parse([]byte(text), 1000)
	if err != nil {
		t.Fatal(err)
	}
	if out, err := d.JSON(1000); err != nil || string(out) != want {
		t.Errorf("found %s, %v\n want %s", out, err, want)
	}
	if _, err := d.JSON(100); err == nil {
		t.Error("it has more than 100 bytes")
	}
	err = d.Locate(errors.New("merged.k.x[3]: seven expected"))
	if want := "line 8, column 18: merged.k.x[3]: seven expected\n    8 | merged: {<<: *x, k: own}\n                         ^"; err.Error() != want {
		t.Errorf("found\n%v\nwant\n%s", err, want)
	}
}

func FuzzJSON(f *testing.F) {
	for _, text := range []string{
		"services:\n  - name: web\n", "a: &a [*a]", "<<: [*x]", "? a\n: b\n", "a: |\n  x\n", "!!str a", "x: .inf", "{a: [b, {c: d}, e:1, ::1]}",
		"a: 0x1f\nb: 1_000\nc: .5\nd: +1\ne: 0o7\n", "'a': \"\\u0000\"", "- - - a", "%YAML 1.2\n---\na: 1\n...\n", "a: &b {c: 1}\nd: {<<: [*b, *b]}",
	} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		d, err := Parse(text, 1<<20)
		if err != nil {
			return
		}
		if out, err := d.JSON(1 << 20); err == nil && !json.Valid(out) {
			t.Fatalf("%q becomes %q", text, out)
		}
	})
}

func TestWhatPeopleCannotSeeIsNamed(t *testing.T) {
	for text, want := range map[string]string{
		"zones:\n  a: [x]\n  b:\u00a0[y]\n": "x.yaml:3:5: U+00A0, which only looks like a space",
		"hosts:\n  - a\n\u200b  - b\n":      "x.yaml:3:1: U+200B, which only looks like a space or is not seen at all",
		"```yaml\nname: a\n```\n":           "x.yaml:1:1: the fence of a code block in Markdown",
		"hosts:\n\t- a\n":                   "x.yaml:2:1: a tab; YAML is indented with spaces",
	} {
		if _, wrong := read(text); !strings.Contains(wrong, want) {
			t.Errorf("%q: %q, want %q", text, wrong, want)
		}
	}
}
