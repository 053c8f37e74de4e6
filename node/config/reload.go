package config

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
)

// liveKeys are the keys that a reload can change, together with all keys below
// them.
var liveKeys = []string{
	"registries", "mirrors", "feeds", "filters", "cache", "history", "log", "cli", "admin.tokens", "admin.hosts", "oidc.roles", "oidc.name_claim", "oidc.end_at_expiry",
	"parent.address", "parent.token_file", "parent.ca", "parent.server_name", "parent.insecure", "parent.proxy", "parent.proxy_file",
	"leaves.tokens", "leaves.max", "leaves.per_token", "leaves.insecure", "leaves.optional_filters",
	"http.tokens", "http.without_tokens", "admin.without_tokens", "http.cors", "http.zones", "http.trusted_proxies", "http.limits", "http.max_age", "http.http2", "gossip.lease",
}

// RefuseChanges returns an error that names each changed key that only a
// restart can change.
func RefuseChanges(old, next *Config) error {
	_, errs := refusedChanges(old, next)
	return errors.Join(errs...)
}

// NeedRestart returns the keys of [RefuseChanges], without their values.
func NeedRestart(old, next *Config) []string {
	keys, _ := refusedChanges(old, next)
	return keys
}

func refusedChanges(old, next *Config) (keys []string, errs []error) {
	was := map[string]any{}
	for _, l := range old.settings() {
		if !isLive(l.path) {
			was[l.path] = plain(l.value)
		}
	}
	if old.IsLeaf() != next.IsLeaf() {
		keys = append(keys, "parent")
		errs = append(errs, errors.New("parent: the section was added or removed; this needs a restart"))
	}
	for _, l := range next.settings() {
		if isLive(l.path) {
			continue
		}
		if is := plain(l.value); !reflect.DeepEqual(was[l.path], is) {
			errs = append(errs, fmt.Errorf("%s: changed from %v to %v; this needs a restart", l.path, was[l.path], is))
			keys = append(keys, l.path)
		}
	}
	return keys, errs
}

// Needs returns what would apply the edits that the file has got since its text was applied:
// [registry.NeedsReload] or [registry.NeedsRestart]. It returns "" if no setting has changed,
// or if the file cannot be read again.
func (s Source) Needs(applied []byte) string {
	if info, err := os.Stat(s.File); err != nil || !info.Mode().IsRegular() { // Opening a pipe would block.
		return ""
	}
	text, err := s.Read()
	if err != nil || bytes.Equal(text, applied) {
		return ""
	}
	old, _, _ := s.decode(applied)
	next, _, mistakes := s.decode(text)
	switch {
	case mistakes.Err() != nil: // A reload names them.
	case reflect.DeepEqual(old, next):
		return ""
	case RefuseChanges(old, next) != nil:
		return registry.NeedsRestart
	}
	return registry.NeedsReload
}

func isLive(path string) bool { return liveKey(path) != "" }

// liveKey returns the one of liveKeys that covers a path, or "".
func liveKey(path string) string {
	for _, live := range liveKeys {
		if path == live || strings.HasPrefix(path, live+".") {
			return live
		}
	}
	return ""
}

// A secretFile is the file of a ${file.PATH} that only a reload reads again.
type secretFile struct{ key, path, secret string }

// HasSecretFiles reports whether [Config.OutdatedSecrets] has files to read.
func (c *Config) HasSecretFiles() bool { return len(c.secretFiles) > 0 }

// OutdatedSecrets returns the keys whose ${file.PATH} has another secret by now.
func (c *Config) OutdatedSecrets() (keys []string) {
	for _, f := range c.secretFiles {
		if info, err := os.Stat(f.path); err != nil || !info.Mode().IsRegular() { // Opening a pipe would block.
			continue
		}
		if now, err := outbound.ReadSecret(f.path); err == nil && now != f.secret {
			keys = append(keys, f.key)
		}
	}
	return slices.Compact(keys)
}
