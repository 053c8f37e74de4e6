// Package project makes one script of a plugin's sources. A project is a folder with the
// configuration of Wrangler, Cloudflare's tool for Workers, or else a single entry with its imports.
//
// The package only reads files, and runs nothing of a project. It says what the script expects
// in `env`, and leaves it to the caller to provide that.
package project

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

const (
	// BundleSuffix ends the name of a bundle, so that a build never overwrites a script of the author.
	BundleSuffix = ".bundle.js"
	// EnvironmentVariable chooses one of a project's environments, as it does for Wrangler.
	EnvironmentVariable = "CLOUDFLARE_ENV"
)

// A Project has the sources of a script, and what Wrangler's file declares for it.
type Project struct {
	Dir   string
	Entry string
	File  string // of Wrangler; "": there is none, and the fields below are empty

	Name     string
	Vars     map[string]any
	Secrets  []string  // the required ones; nil: the file has no such list
	Bindings []Binding // sorted by name
	Routes   []string  // patterns such as shop.example/api/*
	Command  string    // of a custom build
	Ignored  []string  // says of each key or file that the node does not follow what a Worker then lacks

	// HasProcess says that the Worker finds its env in process.env too.
	HasProcess bool

	// ByAuthor lets a bundle have any file, and the packages of NODE_PATH. A node does not set it.
	ByAuthor bool

	bundling bundling
}

var typeScriptName = regexp.MustCompile(`\.(mts|tsx?)$`)

// IsTypeScript reports whether a file is named like TypeScript.
func IsTypeScript(path string) bool { return typeScriptName.MatchString(path) }

// BundleOf returns the file to which `plugin build` writes the bundle of an entry.
func BundleOf(entry string) string {
	return strings.TrimSuffix(entry, filepath.Ext(entry)) + BundleSuffix
}

// fileNames are in the order in which Wrangler looks for them.
var fileNames = []string{"wrangler.json", "wrangler.jsonc", "wrangler.toml"}

var wranglerName = regexp.MustCompile(`^wrangler([.-].*)?\.(toml|jsonc?)$`)

// Is reports whether a path names Wrangler's file, a folder with one, or a file in TypeScript.
func Is(path string) bool { return fileAt(path) != "" || IsTypeScript(path) && isFile(path) }

// fileAt returns the file of Wrangler that a path names or contains, or "".
func fileAt(path string) string {
	if path == "" || wranglerName.MatchString(filepath.Base(path)) && isFile(path) {
		return path
	}
	for _, name := range fileNames {
		if file := filepath.Join(path, name); isFile(file) {
			return file
		}
	}
	return ""
}

func isFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}

// Read returns the project of Wrangler's file, of a folder with one, or of a script. A script belongs
// to the nearest such file if it is its `main`, or the bundle of that. environment may be "".
func Read(path, environment string) (*Project, error) {
	if file := fileAt(path); file != "" {
		return readWrangler(file, environment)
	}
	for dir := filepath.Dir(path); ; dir = filepath.Join(dir, "..") {
		if file := fileAt(dir); file != "" {
			p, err := readWrangler(file, environment)
			if !errors.Is(err, ErrNoMain) && (err != nil || isOneOf(path, p.Entry, BundleOf(p.Entry))) {
				return p, err
			}
			break
		}
		if full, err := filepath.Abs(dir); err != nil || full == filepath.Dir(full) {
			break
		}
	}
	return &Project{Dir: filepath.Dir(path), Entry: path, HasProcess: true}, nil
}

func isOneOf(path string, others ...string) bool {
	one, err := os.Stat(path)
	return err == nil && slices.ContainsFunc(others, func(path string) bool {
		other, err := os.Stat(path)
		return err == nil && os.SameFile(one, other)
	})
}

// path returns a path of Wrangler's file as it is seen from the working directory.
func (p *Project) path(name string) string {
	if filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(p.Dir, name)
}
