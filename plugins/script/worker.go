package script

import (
	"bytes"
	"encoding/json"
	"fmt"
	"regexp"
)

// A Worker is a handler that was written for Cloudflare Workers or a similar platform. It has no
// manifest, and that is why it gets their defaults where ours differ.

const workerManifest = "{name: worker, kind: handler}"

var (
	workerEntry = regexp.MustCompile(`export\s+default\b|\sas\s+default\b|addEventListener\s*\(\s*["'` + "`" + `]fetch\b`)

	// This may match within a string. The script then runs in strict mode, which most survive.
	moduleSyntax = regexp.MustCompile(`(?m)(^|[;}/])\s*(export(\s*[{*]|\s+(default|const|let|var|function|class|async)\b)|import(\s*[{*"']|\s+\w+\s*(,|from\b)))`)
)

// IsWorker reports whether a file is a text without a manifest that has the entry of a handler.
func IsWorker(file []byte) bool {
	return bytes.IndexByte(file, 0) < 0 && Comment(file) == nil && workerEntry.Match(file)
}

// IsClassic reports whether a Worker neither imports nor exports. It may then rely on sloppy mode.
func IsClassic(worker []byte) bool { return !moduleSyntax.Match(worker) }

// AsModule wraps a classic script in an ES module, which is all that the engine runs. Stacks call its file <input>.
func AsModule(classic []byte) []byte {
	quoted, _ := json.Marshal(string(classic)) // a string cannot fail
	return fmt.Appendf(nil, "(0, eval)(%s);", quoted)
}
