package guest

import (
	"encoding/binary"
	"slices"

	"github.com/edgecache/edgecache/plugins/script"
)

// manifestSection is the name of the custom section that may contain the
// manifest.
const manifestSection = "edgecache.manifest"

// WithManifest returns a module that has the manifest in it, in place of the one that
// it may have had.
func WithManifest(module, manifest []byte) []byte {
	return WithSection(module, manifestSection, manifest)
}

// WithSection returns a module that has a custom section with this content, in place of the
// one that it may have had. With nil it has none.
func WithSection(module []byte, name string, content []byte) []byte {
	_, from, to := findSection(module, name)
	if content == nil {
		return slices.Concat(module[:from], module[to:])
	}
	content = slices.Concat([]byte{byte(len(name))}, []byte(name), content)
	return slices.Concat(module[:from], binary.AppendUvarint([]byte{0}, uint64(len(content))), content, module[to:])
}

// Section returns the content of a module's custom section, or nil.
func Section(module []byte, name string) []byte {
	content, _, _ := findSection(module, name)
	return content
}

// FunctionNames returns a module's section "name" without all but the names of its functions, or nil.
func FunctionNames(module []byte) []byte {
	const functions = 1
	for parts := Section(module, "name"); len(parts) > 0; {
		_, rest, ok := cutSized(parts[1:])
		if ok && parts[0] == functions {
			return parts[:len(parts)-len(rest)]
		}
		parts = rest
	}
	return nil
}

// HasManifest reports whether a module or a script has its manifest in it.
func HasManifest(file []byte) bool { return manifestWithin(file) != nil }

// manifestWithin returns the manifest that a module or a script has in it, or nil.
func manifestWithin(file []byte) []byte {
	if text := script.Manifest(file); text != nil {
		return text
	}
	return Section(file, manifestSection)
}

// findSection returns the content of a custom section, and where the whole section begins
// and ends. If there is none, or the module is malformed, the content is nil, and both
// are the end of the module.
func findSection(module []byte, name string) (content []byte, from, to int) {
	const header = 8
	for from = header; from < len(module); from = to {
		section, rest, ok := cutSized(module[from+1:])
		if !ok {
			break
		}
		to = len(module) - len(rest)
		if its, content, ok := cutSized(section); module[from] == 0 && ok && string(its) == name {
			return content, from, to
		}
	}
	return nil, len(module), len(module)
}

// cutSized cuts off bytes that begin with their number.
func cutSized(b []byte) (sized, rest []byte, ok bool) {
	size, n := binary.Uvarint(b)
	if n <= 0 || size > uint64(len(b)-n) {
		return nil, nil, false
	}
	return b[n : n+int(size)], b[n+int(size):], true
}
