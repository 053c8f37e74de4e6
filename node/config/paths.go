package config

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"syscall"

	"github.com/edgecache/edgecache/internal/base/strictyaml"
	"github.com/edgecache/edgecache/plugins/artifact"
	"github.com/edgecache/edgecache/plugins/builtin"
)

// These are the values of node.relative_to.
const (
	relativeToWorkingDir = "working-dir"
	relativeToFile       = "file"
)

// stateDir is where the packaged service and the image may write.
const stateDir = "/var/lib/edgecache"

// findBeside changes the paths that lead nowhere from the working directory, from
// which released configurations count, but to something beside the file.
func (c *Config) findBeside(file string) {
	c.eachInput(func(_, path string) string {
		if beside := from(filepath.Dir(file), path); !exists(path) && exists(beside) {
			return beside
		}
		return path
	})
}

// countFrom makes all relative paths count from a directory.
func (c *Config) countFrom(dir string) {
	full, _ := filepath.Abs(dir) // without a working directory, no relative path works
	if sameFile(".", dir) {
		dir = "."
	}
	c.eachInput(func(key, path string) string {
		// Errors hide a bare word that names no file, as it may be the secret
		// itself. With a directory in front they would show it.
		if strings.HasSuffix(key, "file") && !strings.HasPrefix(path, ".") && !exists(from(dir, path)) {
			return path
		}
		return from(dir, path)
	})
	if strings.HasPrefix(full+"/", "/etc/") {
		dir = stateDir
	}
	for _, written := range []*string{&c.Node.DataDir, &c.Audit.Path} {
		if *written != "" && !filepath.IsAbs(*written) {
			*written = from(dir, *written)
		}
	}
}

func sameFile(a, b string) bool {
	one, errA := os.Stat(a)
	other, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(one, other)
}

// from returns a relative path as it is seen from outside of dir.
func from(dir, path string) string {
	if dir == "." {
		return path
	}
	joined := filepath.Join(dir, path)
	if filepath.IsAbs(joined) || strings.HasPrefix(joined, ".") {
		return joined
	}
	return "./" + joined
}

// exists reports whether a path or a glob names something.
func exists(path string) bool {
	if _, err := os.Lstat(path); err == nil {
		return true
	}
	found, _ := filepath.Glob(path) // a wrong pattern names nothing, and its registry reports that
	return len(found) > 0
}

// An Input is a path in the configuration from which the node reads.
type Input struct {
	Path        string
	OfServices  bool // it is that of a file registry, and may be a directory or a glob
	IsPlugin    bool
	HasManifest bool // the configuration names the plugin's manifest, so the one beside it is not read
}

// RelativeInputs returns the inputs whose paths are relative, sorted by path.
func (c *Config) RelativeInputs() (inputs []Input) {
	namesManifest := func(f strictyaml.Field) bool { return f.Key == "manifest" && !f.Value.IsZero() }
	c.walkInputs(func(key, path string, section []strictyaml.Field) string {
		inputs = append(inputs, Input{Path: path, OfServices: strings.HasSuffix(key, ".file.path"),
			IsPlugin: strings.HasSuffix(key, ".plugin"), HasManifest: slices.ContainsFunc(section, namesManifest)})
		return path
	})
	slices.SortFunc(inputs, func(a, b Input) int { return strings.Compare(a.Path, b.Path) })
	return slices.Compact(inputs)
}

// eachInput replaces each relative path of a file that the node reads by what
// change returns. key has a registry's type in place of its name, as in
// .registries.consul.tls.ca.
func (c *Config) eachInput(change func(key, path string) string) {
	c.walkInputs(func(key, path string, _ []strictyaml.Field) string { return change(key, path) })
}

// walkInputs is eachInput, and also passes the section that has the key.
func (c *Config) walkInputs(change func(key, path string, section []strictyaml.Field) string) {
	var walk func(key string, v reflect.Value, section []strictyaml.Field)
	walkFields := func(key string, fields []strictyaml.Field) {
		for _, f := range fields {
			walk(key+"."+f.Key, f.Value, fields)
		}
	}
	walk = func(key string, v reflect.Value, section []strictyaml.Field) {
		switch entry := v.Addr().Interface().(type) {
		case *Registry:
			walkFields(key+"."+entry.Type, entry.fields())
			return
		case *Feed:
			walkFields(key, entry.fields())
			return
		}
		switch v.Kind() {
		case reflect.String:
			if path := v.String(); isInput(key) && isRelative(path) {
				v.SetString(change(key, path, section))
			}
		case reflect.Struct:
			walkFields(key, strictyaml.Fields(v))
		case reflect.Pointer:
			if !v.IsNil() {
				walk(key, v.Elem(), section)
			}
		case reflect.Slice:
			for i := range v.Len() {
				walk(key, v.Index(i), section)
			}
		case reflect.Map:
			for _, name := range v.MapKeys() {
				element := reflect.New(v.Type().Elem()).Elem()
				element.Set(v.MapIndex(name))
				walk(key, element, section)
				v.SetMapIndex(name, element)
			}
		}
	}
	walk("", reflect.ValueOf(c).Elem(), nil)
}

func isRelative(path string) bool {
	noFile := builtin.Is(path) || artifact.IsRemote(path) || isVariable(path)
	return path != "" && !noFile && !filepath.IsAbs(path)
}

// inputKeys are the endings of the keys that name a file which the node reads.
var inputKeys = []string{"_file", ".ca", ".client_ca", ".cert", ".tls.key", ".listen_tls.key", ".plugin", ".manifest", ".kubeconfig", ".secrets.file", ".file.path", ".error_page"}

func isInput(key string) bool {
	return slices.ContainsFunc(inputKeys, func(end string) bool { return strings.HasSuffix(key, end) })
}

// InDataDir returns the path of a file, or "" if the node has no disk.
func (c *Config) InDataDir(name string) string {
	if c.Node.DataDir == "" {
		return ""
	}
	return filepath.Join(c.Node.DataDir, name)
}

// validateDataDir returns an error if this cannot be a data directory, because
// it is a file, or would be inside of one.
func validateDataDir(dir string) error {
	at, info, err := ExistingDir(dir)
	switch {
	case dir == "" || errors.Is(err, fs.ErrPermission): // the directory of another user: the node will find out when it starts
		return nil
	case err != nil:
		return fmt.Errorf("data_dir: %w", err)
	case !info.IsDir():
		return fmt.Errorf("data_dir: %s is a file, a directory expected", at)
	}
	return nil
}

// UnwritableDirs returns a warning for each directory of the node to which this
// user cannot write.
func (c *Config) UnwritableDirs() (warnings []string) {
	logs := ""
	if c.Audit.Path != "" {
		logs = filepath.Dir(c.Audit.Path)
	}
	for _, w := range []string{warnOfDirectory("node.data_dir", c.Node.DataDir), warnOfDirectory("audit.path", logs)} {
		if w != "" {
			warnings = append(warnings, w)
		}
	}
	return warnings
}

// warnOfDirectory returns why this user cannot write to the directory that a key
// names, or "". That is only a warning, because the node may run as another user.
func warnOfDirectory(key, dir string) string {
	if dir == "" {
		return ""
	}
	at, _, err := ExistingDir(dir)
	if err == nil {
		err = mayWrite(at)
	}
	if err != nil {
		return fmt.Sprintf("%s: %s cannot be written by this user: %v", key, at, err)
	}
	return ""
}

// ExistingDir returns path if it exists, and otherwise the nearest directory above
// it that does.
func ExistingDir(path string) (string, fs.FileInfo, error) {
	for at := filepath.Clean(path); ; at = filepath.Dir(at) {
		info, err := os.Stat(at)
		missing := errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR)
		if !missing || at == filepath.Dir(at) {
			return at, info, err
		}
	}
}
