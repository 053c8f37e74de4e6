package project

import (
	"bytes"
	"maps"
	"strings"
	"testing"
)

func bundleWith(t *testing.T, entry string) (*Bundle, error) {
	t.Helper()
	enter(t, map[string]string{
		"app/wrangler.toml": "main = 'a.ts'\ndefine.LEVEL = '4711'\nalias.old = 'lib'\nrules = [{type = 'Text', globs = ['**/*.md']}]",
		"app/a.ts":          entry, "app/a.html": "a page", "app/a.md": "a note", "app/ops.token": "", "login.json": "{}",
		"shared.ts":                     "export default (env: Env) => env.SHARED",
		"node_modules/lib/package.json": `{"exports": {"require": "./w.js"}, "browser": {"./server.js": false, "fs": false}}`,
		"node_modules/lib/w.js":         "import './server.js'; import 'fs'; export default (env) => env.OF_LIBRARY",
		"node_modules/lib/server.js":    "",
	})
	p, err := Read("app", "")
	if err != nil {
		t.Fatal(err)
	}
	return p.Bundle()
}

func TestABundleFollowsWranglersFileAndIsTheSameInAnyFolder(t *testing.T) {
	const entry = `import a from "./a.html"; import b from "./a.md"; import c from "old"; import d from "../shared"; export default [a, b, c, d, LEVEL, process.env.NODE_ENV]`
	one, err := bundleWith(t, entry)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"a page", "a note", "OF_LIBRARY", "4711", "production"} {
		if !bytes.Contains(one.Script, []byte(want)) {
			t.Errorf("no %s in %s", want, one.Script)
		}
	}
	if !maps.Equal(one.Reads.OfEnv, map[string]bool{"SHARED": true}) {
		t.Errorf("it reads %v", one.Reads)
	}
	if other, err := bundleWith(t, entry); err != nil || !bytes.Equal(one.Script, other.Script) {
		t.Errorf("another folder gives another script (%v)", err)
	}
}

func TestWhatCannotBeBundledIsNamed(t *testing.T) {
	for entry, want := range map[string]string{
		"\nconst = 1":          "a.ts:2:7",
		"export const a = 1":   "export default",
		`import "hono"`:        "npm install",
		`import "node:buffer"`: "no modules of Node.js",
		`import "crypto"`:      "no modules of Node.js",
		`import {DurableObject} from "cloudflare:workers"; export default DurableObject`: "no modules of Node.js or Cloudflare",
		`import "../login.json"`:                                  "outside of the project",
		`export {default} from "./ops.token" with {type: "text"}`: "cannot be imported",
	} {
		if _, err := bundleWith(t, entry); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", entry, err, want)
		}
	}
}
