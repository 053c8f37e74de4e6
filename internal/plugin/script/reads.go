package project

import (
	"path/filepath"
	"regexp"
	"strings"

	"github.com/evanw/esbuild/pkg/api"
)

// Reads has the names that code reads from `env`. The value is true if the code needs the name, and false
// if each read has a constant as its default. Most projects name their secrets nowhere else.
//
// It knows the usual spellings, in which the object is called env or is the second parameter of fetch. It cannot
// follow the object further, or know a name that is computed.
type Reads map[string]bool

// mark is put before each name of a property, and tells it from the same letters in a string.
const mark = "ᐅ"

var (
	word = regexp.MustCompile(`[\w$]+`)

	// esbuild may number a name that hides another one. env(c) is a function of Hono.
	readByDot     = regexp.MustCompile(`([=!]= |!)?((?:[\w$]+\??\.ᐅ?)*)\benv\d*(?:\(\w+\))?\??\.ᐅ([\w$]+)(\(| (?:\?\?|\|\|)?= | (?:\?\?|\|\|) (?:["'\x60\d\[{]|true|false|[A-Z]))?`)
	readByPattern = regexp.MustCompile(`\{([^{}]*)\} = (?:(\w+)\.ᐅ)?env\d*(?:\(\w+\))?[;,]| ᐅfetch\(\w+, \{([^{}]*)\}[\w, ]*\) \{`)
	inPattern     = regexp.MustCompile(`(?:^|,)\s*ᐅ([\w$]+): [\w$]+( = )?`)

	secondParameter = regexp.MustCompile(` ᐅfetch(?:: (?:async )?(?:function)?)?\([\w$]+, ([\w$]+)[\w, ]*\) (?:\{|=>)`)

	// ofRuntime matches the owners of another env.
	ofRuntime = regexp.MustCompile(`\b(process|meta|Deno|Bun)\b`)
)

// Add adds the reads of a file. It adds none of a file with wrong syntax, which cannot run either.
func (r Reads) Add(path string, text []byte) {
	code := marked(path, string(text))
	if m := secondParameter.FindStringSubmatch(code); m != nil { // Other things may have that name too, but seldom a property in capitals.
		code = regexp.MustCompile(`([^\w$ᐅ])`+regexp.QuoteMeta(m[1])+`(\??\.ᐅ[A-Z][A-Z\d_]*\b)`).ReplaceAllString(code, "${1}env$2")
	}
	assigned := map[string]bool{}
	for _, m := range readByDot.FindAllStringSubmatch(code, -1) {
		isTested, isOthers, name, next := m[1] != "", ofRuntime.MatchString(m[2]), m[3], m[4]
		switch {
		case isOthers || next == "(" || name == "length":
		case strings.HasSuffix(next, "= "):
			assigned[name] = true
		case !assigned[name]:
			r[name] = r[name] || isTested || next == ""
		}
	}
	for _, m := range readByPattern.FindAllStringSubmatch(code, -1) {
		for _, field := range inPattern.FindAllStringSubmatch(m[1]+m[3], -1) {
			if !ofRuntime.MatchString(m[2]) {
				r[field[1]] = r[field[1]] || field[2] == ""
			}
		}
	}
}

// marked returns code in one spelling, without types, and with a mark on each property. esbuild does not
// export its syntax tree, but it renames properties by a table.
func marked(path, code string) string {
	names := map[string]any{}
	for _, name := range word.FindAllString(code, -1) {
		names[name] = mark + name
	}
	o := api.TransformOptions{Loader: api.LoaderTSX, Charset: api.CharsetUTF8, MangleProps: ".", MangleQuoted: api.MangleQuotedTrue, MangleCache: names}
	if ext := filepath.Ext(path); strings.HasSuffix(ext, "ts") {
		o.Loader = api.LoaderTS
	} else if ext != ".tsx" {
		o.Loader = api.LoaderJSX
	}
	return string(api.Transform(code, o).Code)
}
