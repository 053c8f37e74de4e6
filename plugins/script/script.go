// Package script has the engine that runs plugins in JavaScript. The engine is an ordinary
// guest, one module for each kind of plugin, so a script has the grants and bounds of any
// other module. It consists of:
//
//   - QuickJS-ng and the URL parser ada, whose sources scripts/wasm-engine downloads,
//   - the C in engine, which starts it and passes it the host's functions, and
//   - the JavaScript in kit, which calls the script. The engine reads the kit from the host,
//     like the script, so a change of the kit needs no compiler.
package script

import (
	"bytes"
	"compress/gzip"
	"embed"
	"io"
	"regexp"
)

//go:embed *.wasm.gz kit/*.js kit/lib/*.js
var files embed.FS

// Engine returns the module that runs scripts of a kind: filter, adapter or handler.
func Engine(kind string) ([]byte, error) {
	packed, err := files.Open(kind + ".wasm.gz")
	if err != nil {
		return nil, err
	}
	defer packed.Close()
	module, err := gzip.NewReader(packed)
	if err != nil {
		return nil, err
	}
	return io.ReadAll(module)
}

// Kit returns the source of a module of the kit, such as kit/filter.js, or nil.
func Kit(name string) []byte {
	source, _ := files.ReadFile(name) // nil says that there is none
	return source
}

// IsPath reports whether a file is named like a script.
func IsPath(path string) bool { return suffix.MatchString(path) }

var (
	suffix = regexp.MustCompile(`\.m?js$`)

	// Bundlers keep a comment that begins with /*!.
	comment = regexp.MustCompile(`(?s)/\*!? *edgecache(\s.*?)\*/`)
)

// Is reports whether a plugin's file is a script, which is a text with a manifest, or a Worker.
func Is(file []byte) bool { return Manifest(file) != nil }

// Manifest returns the manifest that a script has or implies, or nil.
func Manifest(file []byte) []byte {
	if IsWorker(file) {
		return []byte(workerManifest)
	}
	return Comment(file)
}

// Comment returns the YAML in a script's comment `/* edgecache … */`, or nil. Empty lines
// come before it, so that errors name the lines of the script.
func Comment(file []byte) []byte {
	if bytes.HasPrefix(file, []byte("\x00asm")) {
		return nil
	}
	at := comment.FindSubmatchIndex(file)
	if at == nil {
		return nil
	}
	above := bytes.Count(file[:at[2]], []byte("\n"))
	return append(bytes.Repeat([]byte("\n"), above), file[at[2]:at[3]]...)
}
