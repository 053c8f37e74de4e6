package guest

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/tetratelabs/wazero/api"

	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/internal/netio/allowlist"
	"github.com/edgecache/edgecache/plugins/script"
)

// A plugin in JavaScript is loaded, signed and shipped like a module, with its text in place
// of the binary. What is compiled and run for it is the engine, which reads the text with
// script_get. So all scripts of a kind share one compilation.

// A scriptFile is the script of a module.
type scriptFile struct {
	file   string         // as errors name it
	text   []byte         // as an ES module
	worker bool           // see [script.IsWorker]
	about  map[string]any // for the kit; see [scriptFile.aboutWith]
	engine string         // the engine's SHA-256 hash, in hex

	sourceMap func() *script.SourceMap // read at the first error

	// bytecode has what the engine has compiled, by name, so that only the first instance compiles.
	// QuickJS trusts bytecode, so it is never stored or shipped, and no two scripts share it.
	bytecode sync.Map
}

const bytecodePrefix = "bytecode/"

// IsScript reports whether the plugin is written in JavaScript.
func (m *Module) IsScript() bool { return m.script != nil }

// IsWorker reports whether the plugin is a script without a manifest, which has the defaults of Cloudflare Workers.
func (m *Module) IsWorker() bool { return m.script != nil && m.script.worker }

// whyNoScript explains a file that is named like a script, and has no manifest.
func whyNoScript(file []byte) error {
	if bytes.IndexByte(file, 0) >= 0 {
		return errors.New("it has zero bytes, as UTF-16 does: a text in UTF-8 expected")
	}
	return errors.New("no manifest: a script begins with a comment such as /* edgecache {name: mine, kind: filter} */, " +
		`unless it is a Worker, with export default or addEventListener("fetch", …)`)
}

// parseManifestOf is [ParseManifest] with the defaults for this file of a plugin.
func parseManifestOf(file, text []byte) (*Manifest, error) {
	if !script.Is(file) {
		return ParseManifest(text)
	}
	m, err := parseManifest(text, &Manifest{ABI: "1.5"})
	switch {
	case err != nil:
		return nil, err
	case len(m.Sockets) > 0 || m.DNS || m.KV:
		return nil, errors.New("sockets, dns, kv: a script has only fetch; for these, write the adapter in Go or Rust")
	case slices.Contains(m.Needs.Attrs, AttrZoneHash):
		return nil, errors.New("needs.attrs: " + AttrZoneHash + ": a script compares texts; " + AttrZone + " expected")
	case m.Kind == KindAdapter && m.HTTP == nil:
		m.HTTP = []string{allowlist.Any}
	case m.Kind == KindFilter:
		m.Needs.Meta, m.Needs.Instance = nil, slices.Clone(fields) // a script gets whole instances
		if m.minor() < 7 {                                         // such a script may use the name for a number of its own, as a key for sorting
			m.Needs.Instance = slices.DeleteFunc(m.Needs.Instance, func(field string) bool { return field == FieldPriority })
		}
		if m.May == nil {
			m.May = []May{MayDrop, MayReorder}
		}
	}
	return m, nil
}

// newScriptFile returns the script of a module whose path and manifest are set.
func newScriptFile(m *Module, text, engine []byte) *scriptFile {
	file := m.Manifest.Name + ".js" // a copy or a download has lost its name
	if script.IsPath(m.Path) {
		file = filepath.Base(m.Path)
	}
	module, worker, env := text, script.IsWorker(text), script.EnvOf(text)
	classic := worker && script.IsClassic(text)
	if classic {
		module = script.AsModule(text)
	} else if worker {
		text = script.Linked(file, text)
		module = text
	}
	needs := &m.Manifest.Needs
	list := func(names []string) []string { return append([]string{}, names...) } // never null
	about := map[string]any{
		"file": file, "worker": worker, "classic": classic, "env": env, "rewrites": slices.Contains(m.Manifest.May, MayRewrite),
		"headers": list(needs.Headers), "query": list(needs.Query), "attrs": list(needs.Attrs), "record": list(needs.Record),
		"priorities": slices.Contains(needs.Instance, FieldPriority), "settings": list(m.Manifest.Settings),
	}
	if worker {
		names := slices.AppendSeq(slices.Sorted(maps.Keys(web.CloudflareFields)), maps.Values(web.CloudflareFields))
		about["cf"] = map[string]any{"fields": web.CloudflareFields, "shown": script.OnlyShown(text, slices.DeleteFunc(names, func(name string) bool { return name == "" }))}
	}
	if limits := m.Manifest.Limits; limits.Fuel == 0 { // a collection reads all lists, which would cost some call more fuel
		about["listMemory"] = limits.MemoryPages << 16
	}
	return &scriptFile{
		file: file, text: module, worker: worker, about: about, engine: fmt.Sprintf("%x", sha256.Sum256(engine)),
		sourceMap: sync.OnceValue(func() *script.SourceMap { return script.ReadSourceMap(file, text) }),
	}
}

// aboutWith returns the JSON that the kit of a program with these bindings gets.
func (s *scriptFile) aboutWith(bindings []string) string {
	if s == nil {
		return ""
	}
	about := maps.Clone(s.about)
	about["bindings"] = append([]string{}, bindings...)
	text, _ := json.Marshal(about) // strings cannot fail
	return string(text)
}

// located returns a guest's error with the places of a bundle's sources.
func (s *scriptFile) located(said []byte) []byte {
	if s == nil || !bytes.Contains(said, []byte(s.file+":")) {
		return said
	}
	said = []byte(s.sourceMap().Translate(string(said)))
	return said[:min(len(said), maxErrorText)]
}

// part returns what the engine asks for, or nil.
func (s *scriptFile) part(name string) []byte {
	switch {
	case s == nil:
		return nil
	case name == "script":
		return s.text
	case strings.HasPrefix(name, bytecodePrefix):
		kept, _ := s.bytecode.Load(name)
		bytecode, _ := kept.([]byte)
		return bytecode
	}
	return script.Kit(name)
}

// getScript copies a part of the script into the engine's buffer if it fits, and returns its length.
func (i *Instance) getScript(stack []uint64) {
	name := string(i.Bytes(stack[0], stack[1]))
	part := i.Program.Module.script.part(name)
	if name == "about" && i.Program.about != "" {
		part = []byte(i.Program.about)
	}
	if part == nil {
		stack[0] = api.EncodeI32(CodeNotFound)
		return
	}
	if len(part) <= int(uint32(stack[3])) {
		copy(i.Bytes(stack[2], uint64(len(part))), part)
	}
	stack[0] = uint64(len(part))
}

// keepScript takes the bytecode of a part of the script, unless it has some.
func (i *Instance) keepScript(stack []uint64) {
	s, name := i.Program.Module.script, string(i.Bytes(stack[0], stack[1]))
	source, ok := strings.CutPrefix(name, bytecodePrefix)
	if ok && !strings.HasPrefix(source, bytecodePrefix) && s.part(source) != nil {
		s.bytecode.LoadOrStore(name, bytes.Clone(i.Bytes(stack[2], stack[3])))
	}
}

// scriptCrypto runs [script.Crypto]. It returns the length of the result, or the negative
// length of an error's text; either is cut to the buffer.
func (i *Instance) scriptCrypto(stack []uint64) {
	i.Charge(sliceFuel) // so that the host adds up the time after each operation
	result, err := script.Crypto(i.Bytes(stack[0], stack[1]), i.Bytes(stack[2], stack[3]), i.Program.signatures)
	sign := int32(1)
	if err != nil {
		result, sign = []byte(err.Error()), -1
	}
	stack[0] = api.EncodeI32(sign * int32(copy(i.Buffer(stack[4], stack[5]), result)))
}
