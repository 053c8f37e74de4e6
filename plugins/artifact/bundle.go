package artifact

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/plugins/builtin"
)

// A Bundle has the files of a plugin. Manifest is nil if the manifest is in the module,
// and Signature is nil if there is none.
type Bundle struct{ Module, Manifest, Signature []byte }

// The greatest sizes of a plugin's files, in bytes.
const (
	MaxModule    = 16 << 20
	MaxManifest  = 64 << 10
	MaxSignature = 4 << 10
)

// SignatureSuffix is added to a module's path. The file there has the signature.
const SignatureSuffix = ".sig"

// Get returns the bundle of any source. It keeps nothing, and accepts a source that is
// not pinned.
func Get(ctx context.Context, source string, o Options) (Bundle, error) {
	if !IsRemote(source) {
		return Read(source, "")
	}
	d, err := Pull(ctx, source, "", o)
	return d.Bundle, err
}

// Read returns the bundle of a module on the disk, or of a built-in plugin. manifest is
// as for [ReadManifest].
func Read(path, manifest string) (b Bundle, err error) {
	if b.Module, err = ReadModule(path); err != nil {
		return Bundle{}, err
	}
	if b.Manifest, err = ReadManifest(path, manifest); err != nil {
		return Bundle{}, err
	}
	b.Signature, err = ReadSignature(path)
	return b, err
}

// ReadModule returns the binary at a path, or that of the built-in plugin which
// the path names.
func ReadModule(path string) ([]byte, error) {
	if builtin.Is(path) {
		p, err := builtin.Find(path, "")
		if err != nil {
			return nil, err
		}
		return p.Module()
	}
	info, err := os.Stat(path)
	if err != nil {
		if _, unknown := builtin.Find(path, ""); unknown == nil {
			return nil, fmt.Errorf("%w (did you mean %s%s?)", err, builtin.Prefix, path)
		}
		return nil, err
	}
	if info.IsDir() {
		return nil, fmt.Errorf("%s is a folder: a module in it expected, a .wasm or .js", path)
	}
	if info.Size() > MaxModule {
		return nil, fmt.Errorf("%s: %d bytes, at most %d expected: strip its debug information, as edgecache plugin build does, or leave out a large library", path, info.Size(), MaxModule)
	}
	return os.ReadFile(path)
}

// ManifestPath returns the path of the manifest beside a module.
func ManifestPath(module string) string { return strings.TrimSuffix(module, ".wasm") + ".yaml" }

// ReadManifest returns the file at the path given. If given is "", it returns the file
// beside the module, nil if there is none, or the manifest of a built-in plugin.
func ReadManifest(module, given string) ([]byte, error) {
	if given != "" {
		return textfile.Read(given)
	}
	if builtin.Is(module) {
		p, err := builtin.Find(module, "")
		return p.Manifest, err
	}
	return optional(textfile.Read(ManifestPath(module)))
}

// ReadSignature returns the signature beside a module, or nil if there is none.
func ReadSignature(module string) ([]byte, error) {
	if builtin.Is(module) {
		return nil, nil
	}
	return optional(os.ReadFile(module + SignatureSuffix))
}

// optional turns a missing file into nil. An empty file stays different from nil.
func optional(text []byte, err error) ([]byte, error) {
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, nil
	case err == nil && text == nil:
		return []byte{}, nil
	}
	return text, err
}
