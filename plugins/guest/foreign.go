package guest

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
)

// A foreignABI is the interface of another host's plugins.
type foreignABI struct {
	name   string
	marks  []string // how the names of [linkedNames] begin that only its modules have
	advice string
}

const portHandler = "port it to a handler (edgecache plugin new NAME --kind handler), or take a recipe from docs/extend/guards.md"

var foreignABIs = []foreignABI{
	{"Proxy-Wasm, as in Envoy and Istio", []string{"export proxy_abi_version_", "import env.proxy_"},
		portHandler + "; or keep it in a proxy in front of the node"},
	{"http-wasm, as in Traefik and Dapr", []string{"import http_handler."},
		portHandler + "; with --lang go, middleware for net/http runs unchanged"},
	{"Extism", []string{"import extism:host/", "import env.extism_"},
		"build its logic with edgecache's kit for its language in place of Extism's (edgecache plugin new NAME --kind handler, filter or adapter)"},
}

// refuseForeign returns an error for a module that was built for another host. It comes before
// all other checks, whose advice, such as to add a manifest, would not make that module run.
func refuseForeign(module []byte) error {
	names := linkedNames(module)
	if slices.Contains(names, "export "+exportMarker) {
		return nil
	}
	for _, abi := range foreignABIs {
		for _, mark := range abi.marks {
			if slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(name, mark) }) {
				return fmt.Errorf("it is a module for %s, whose ABI edgecache does not have; %s", abi.name, abi.advice)
			}
		}
	}
	return nil
}

// linkedNames returns "import MODULE.NAME" and "export NAME" for what a module links, as far as that can be read.
func linkedNames(module []byte) (names []string) {
	const header, imports, exports = "\x00asm\x01\x00\x00\x00", 2, 7
	if len(module) < len(header) || string(module[:len(header)]) != header {
		return nil
	}
	for rest := module[len(header):]; len(rest) > 0; {
		id := rest[0]
		var content []byte
		content, rest, _ = cutSized(rest[1:])
		switch id {
		case imports:
			names = append(names, importsIn(content)...)
		case exports:
			names = append(names, exportsIn(content)...)
		}
	}
	return names
}

// mostLinked bounds the names that are read of a section, since nobody has vouched for the module yet.
const mostLinked = 10_000

// importsIn ends at the first import that is no function. Toolchains put the functions first.
func importsIn(section []byte) (names []string) {
	const function = 0
	for rest := skipNumber(section); len(names) < mostLinked; {
		var from, name []byte
		from, rest, _ = cutSized(rest)
		name, rest, _ = cutSized(rest)
		if len(rest) == 0 || rest[0] != function {
			break
		}
		names = append(names, "import "+string(from)+"."+string(name))
		rest = skipNumber(rest[1:])
	}
	return names
}

func exportsIn(section []byte) (names []string) {
	for rest := skipNumber(section); len(names) < mostLinked; {
		var name []byte
		name, rest, _ = cutSized(rest)
		if len(rest) == 0 {
			break
		}
		names = append(names, "export "+string(name))
		rest = skipNumber(rest[1:])
	}
	return names
}

// skipNumber returns what follows a number, or nil if there is none.
func skipNumber(b []byte) []byte {
	if _, n := binary.Uvarint(b); n > 0 {
		return b[n:]
	}
	return nil
}
