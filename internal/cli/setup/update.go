package setup

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/base/durable"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/textfile"
)

// HasCluster reports whether init has written a cluster into a directory.
func HasCluster(dir string) bool {
	info, err := os.Stat(filepath.Join(dir, OperatorFolder))
	return err == nil && info.IsDir()
}

// FollowToken makes the folders in dir follow a step for a token, and returns the files that it
// has changed. It knows the token by its hashes, so it leaves other clusters and sites alone.
// Files with the secret follow at once, and configurations when the old secret has ended.
func FollowToken(dir string, r registry.TokenReport) (changed []string, err error) {
	if len(r.Former) == 0 {
		return nil, nil
	}
	if r.State != registry.TokenRevoked {
		if changed, err = replaceSecret(dir, r); err != nil || r.State == registry.TokenRotating {
			return changed, err
		}
	}
	var hashes []string
	for _, hash := range r.Former {
		hashes = append(hashes, regexp.QuoteMeta(hash))
	}
	old, next := "(?i:"+strings.Join(hashes, "|")+")", r.SHA256
	if r.State == registry.TokenRevoked { // only an entry on one line, as init writes it
		old, next = `(?m)^ *- \{[^{}\n]*`+old+`[^{}\n]*\}.*\n`, ""
	}
	pattern, err := regexp.Compile(old)
	if err != nil {
		return changed, err
	}
	configs, err := rewrite(dir, []string{"*/" + ConfigFile}, func(text []byte) []byte { return pattern.ReplaceAllLiteral(text, []byte(next)) })
	return append(changed, configs...), err
}

func replaceSecret(dir string, r registry.TokenReport) ([]string, error) {
	var outdated bool
	changed, err := rewrite(dir, []string{"*/*.token", OperatorFolder + "/*/*.token"}, func(text []byte) []byte {
		secret, err := textfile.ParseSecret(text)
		if err != nil || !slices.Contains(r.Former, Hash(secret)) {
			return text
		}
		if outdated = r.Token == ""; outdated {
			return text
		}
		return []byte(r.Token + "\n")
	})
	if outdated {
		err = errors.Join(err, fmt.Errorf("%s has an older token %s, and the members have forgotten the secret of the present one; rotate it again from here", dir, r.Name))
	}
	return changed, err
}

// FollowKey makes the folders in dir follow the use or the removal of a key, and returns the
// files that it has changed. isOurs reports whether a file has a key of that cluster.
func FollowKey(dir string, step registry.KeyringStep, key string, isOurs func(file string) bool) ([]string, error) {
	if step == registry.KeyringInstall || !isOurs(filepath.Join(dir, OperatorFolder, clusterKeyFile)) {
		return nil, nil
	}
	return rewrite(dir, []string{"*/" + clusterKeyFile}, func(text []byte) []byte {
		var keys []string
		for _, line := range textfile.Lines(text) {
			if !strings.HasPrefix(line.Text, "#") {
				keys = append(keys, line.Text)
			}
		}
		next := slices.DeleteFunc(slices.Clone(keys), func(k string) bool { return k == key })
		if step == registry.KeyringUse {
			next = slices.Insert(next, 0, key)
		}
		if len(next) == 0 || slices.Equal(keys, next) {
			return text
		}
		return []byte(strings.Join(next, "\n") + "\n")
	})
}

// rewrite edits the files in dir that match a pattern, and returns those that have changed.
func rewrite(dir string, patterns []string, edit func(text []byte) []byte) (changed []string, err error) {
	for _, pattern := range patterns {
		found, _ := fs.Glob(os.DirFS(dir), pattern) // the patterns are valid
		for _, name := range found {
			path := filepath.Join(dir, name)
			text, failure := os.ReadFile(path)
			if next := edit(text); failure == nil && !slices.Equal(next, text) {
				if failure = replaceFile(path, next); failure == nil {
					changed = append(changed, path)
				}
			}
			err = errors.Join(err, failure)
		}
	}
	return changed, err
}

// replaceFile follows links, with which folders may share a file.
func replaceFile(path string, text []byte) error {
	path, err := filepath.EvalSymlinks(path)
	if err != nil {
		return err
	}
	return durable.WriteFile(path, text)
}
