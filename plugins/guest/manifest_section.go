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
	content := slices.Concat([]byte{byte(len(manifestSection))}, []byte(manifestSection), manifest)
	_, from, to := findSection(module, manifestSection)
	return slices.Concat(module[:from], binary.AppendUvarint([]byte{0}, uint64(len(content))), content, module[to:])
}

// manifestWithin returns the manifest that a module or a script has in it, or nil.
func manifestWithin(file []byte) []byte {
	if text := script.Manifest(file); text != nil {
		return text
	}
	content, _, _ := findSection(file, manifestSection)
	return content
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
