package script

import (
	"path/filepath"
	"regexp"
	"strings"

	"github.com/evanw/esbuild/pkg/api"
)

// Reads is what code shows of its use of `env` before it runs. No search finds each read, so no check rests on
// this: kit/env.js judges the reads themselves. But it lets the node refuse at the start what would fail later.
type Reads struct {
	// OfEnv has the names that are read in one of the usual spellings, in which the object is called env or is the second
	// parameter of fetch. The value is false if each read has a constant as its default.
	OfEnv map[string]bool
	// OfProcess has those that are read from process.env.
	OfProcess map[string]bool

	capitals map[string]bool // all properties and free variables in capitals; true if one use has a default
}

// mark is put before each name of a property, and tells it from the same letters in a string.
const mark = "ᐅ"

const aDefault = ` (?:\?\?|\|\|) (?:["'\x60\d\[{]|true|false|[A-Z` + mark + `])`

var (
	word     = regexp.MustCompile(`[\w$]+`)
	capitals = regexp.MustCompile(`^[A-Z][A-Z\d_]+$`)

	// esbuild may number a name that hides another one. env(c) is a function of Hono.
	readByDot     = regexp.MustCompile(`([=!]= |!)?((?:[\w$]+\??\.ᐅ?)*)\benv\d*(?:\(\w+\))?\??\.ᐅ([\w$]+)(\(| (?:\?\?|\|\|)?= |` + aDefault + `)?`)
	readByPattern = regexp.MustCompile(`\{([^{}]*)\} = (?:(\w+)\.ᐅ)?env\d*(?:\(\w+\))?[;,]| ᐅfetch\(\w+, \{([^{}]*)\}[\w, ]*\) \{`)
	inPattern     = regexp.MustCompile(`(?:^|,)\s*ᐅ([\w$]+): [\w$]+( = )?`)
	anyRead       = regexp.MustCompile(`ᐅ([\w$]+)(: [\w$]+ = |` + aDefault + `)?`)

	secondParameter = regexp.MustCompile(` ᐅfetch(?:: (?:async )?(?:function)?)?\([\w$]+, ([\w$]+)[\w, ]*\) (?:\{|=>)`)

	// ofRuntime matches the owners of another env.
	ofRuntime = regexp.MustCompile(`\b(process|meta|Deno|Bun)\b`)
)

// NewReads returns the reads of no code.
func NewReads() *Reads { return &Reads{map[string]bool{}, map[string]bool{}, map[string]bool{}} }

// Add adds the reads of a file, apart from those that a bundler replaces by define. It adds none of a file
// with wrong syntax, which cannot run either.
func (r *Reads) Add(path string, text []byte, define map[string]string) {
	code := marked(path, string(text), define)
	for _, m := range anyRead.FindAllStringSubmatch(code, -1) {
		if capitals.MatchString(m[1]) {
			r.capitals[m[1]] = r.capitals[m[1]] || m[2] != ""
		}
	}
	if m := secondParameter.FindStringSubmatch(code); m != nil { // Other things may have that name too, but seldom a property in capitals.
		code = regexp.MustCompile(`([^\w$ᐅ])`+regexp.QuoteMeta(m[1])+`(\??\.ᐅ[A-Z][A-Z\d_]*\b)`).ReplaceAllString(code, "${1}env$2")
	}
	assigned := map[string]bool{}
	for _, m := range readByDot.FindAllStringSubmatch(code, -1) {
		isTested, owner, name, next := m[1] != "", m[2], m[3], m[4]
		switch {
		case next == "(" || name == "length":
		case strings.HasSuffix(next, "= "):
			assigned[name] = true
		case !assigned[name]:
			r.note(owner, name, isTested || next == "")
		}
	}
	for _, m := range readByPattern.FindAllStringSubmatch(code, -1) {
		for _, field := range inPattern.FindAllStringSubmatch(m[1]+m[3], -1) {
			r.note(m[2], field[1], field[2] == "")
		}
	}
}

func (r *Reads) note(owner, name string, isNeeded bool) {
	switch ofRuntime.FindString(owner) {
	case "":
		r.OfEnv[name] = r.OfEnv[name] || isNeeded
	case "process":
		r.OfProcess[name] = true
	}
}

// marked returns code in one spelling, without types, and with a mark on each property and each free variable in
// capitals. esbuild does not export its syntax tree, but it renames both by tables.
func marked(path, code string, define map[string]string) string {
	o := api.TransformOptions{Loader: api.LoaderTSX, Charset: api.CharsetUTF8, Define: define}
	if ext := filepath.Ext(path); strings.HasSuffix(ext, "ts") {
		o.Loader = api.LoaderTS
	} else if ext != ".tsx" {
		o.Loader = api.LoaderJSX
	}
	code = string(api.Transform(code, o).Code) // in a pass of its own, since no define matches a renamed property
	o = api.TransformOptions{Charset: api.CharsetUTF8, Define: map[string]string{}, MangleProps: ".", MangleQuoted: api.MangleQuotedTrue, MangleCache: map[string]any{}}
	for _, name := range word.FindAllString(code, -1) {
		if o.MangleCache[name] = mark + name; capitals.MatchString(name) {
			o.Define[name] = mark + name
		}
	}
	return string(api.Transform(code, o).Code)
}
