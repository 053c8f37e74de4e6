package config

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/mirror"
)

func mustParseMirror(t *testing.T, keys string) (*Registry, []string) {
	t.Helper()
	cfg, warnings, err := parseMirror(keys, aToken)
	if err != nil {
		t.Fatalf("%s: %v", keys, err)
	}
	return &cfg.Registries[0], warnings
}

func TestEachProfileIsValidAndPrintsAsItTakesEffect(t *testing.T) {
	for _, name := range Profiles() {
		for _, more := range []string{"", ", ttl: 1m", ", token: s3cret, vary: [accept-language], headers: {Date: now}"} {
			cfg, warnings, err := parseMirror("profile: "+name+more, aToken)
			if err != nil || len(warnings) > 0 {
				t.Fatalf("%s%s: %v, %q", name, more, err, warnings)
			}
			text, _ := cfg.Effective()
			again, warnings, err := Source{File: "printed.yaml"}.Parse([]byte(text))
			if err != nil || len(warnings) > 0 || !reflect.DeepEqual(again.Registries[0].Options.(*MirrorOptions).Rules, cfg.Registries[0].Options.(*MirrorOptions).Rules) {
				t.Errorf("%s%s is another configuration when it is printed: %v, %q", name, more, err, warnings)
			}
		}
	}
}

func TestTheManualHasACommandForEachProfile(t *testing.T) {
	var named []string
	for _, row := range testkit.ManualRows(t, "connect/profiles.md", "| job | command |") {
		_, rest, _ := strings.Cut(testkit.CodeSpans(row[1])[0], "--profile ")
		named = append(named, strings.Fields(rest)[0])
	}
	testkit.SameWords(t, "the profile", Profiles(), slices.Compact(named))
}

func TestAProfileIsOnlyItsKeys(t *testing.T) {
	profiled, _ := mustParseMirror(t, "profile: apt")
	written, _ := mustParseMirror(t, `forward: [Accept*, Content-*, Date], stale_if_error: 8760h, rules: [{path: "*.deb", immutable: true, ttl: 0s}, {path: "*/by-hash/*", immutable: true, ttl: 0s}]`)
	if !profiled.StaleIfErrorImplied || written.StaleIfErrorImplied {
		t.Error("guards would take the stale_if_error of a profile for the operator's, or the reverse")
	}
	profiled.StaleIfErrorImplied = false
	if profiled.Shape() != written.Shape() || !reflect.DeepEqual(profiled.CacheOptions(), written.CacheOptions()) {
		t.Errorf("the profile has %+v", profiled.Mirror())
	}
	short, _ := mustParseMirror(t, "ttl: 1m")
	if written, _ = mustParseMirror(t, `rules: [{path: "/*", ttl: 1m}]`); short.Shape() != written.Shape() {
		t.Errorf("the key ttl has %+v", short.Mirror())
	}
}

// Whoever could read the field could ask for a name.
func TestNoOtherCodeAsksForTheNameOfAProfile(t *testing.T) {
	root, asks := testkit.InRepository(t), regexp.MustCompile(`MirrorOptions\)\.Profile|\.Profile *[!=]= *"[^"]|switch \w+\.Profile`)
	for _, folder := range []string{"cache", "cmd", "http", "internal"} {
		err := filepath.WalkDir(filepath.Join(root, folder), func(path string, _ fs.DirEntry, err error) error {
			if !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
				return err
			}
			text, err := os.ReadFile(path)
			if found := asks.Find(text); found != nil {
				t.Errorf("%s has %s", path, found)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	if _, has := reflect.TypeFor[mirror.Options]().FieldByName("Profile"); has {
		t.Error("the name of a profile reaches the mirror")
	}
}

func TestTheOperatorsKeysAndRulesComeFirst(t *testing.T) {
	r, warnings := mustParseMirror(t, `profile: pip, forward: [], stale_if_error: 1h, ttl: 1m, rules: [{path: "/simple/acme-*", ttl: 10s}, {path: "*.whl"}, `+
		`{path: "/simple/raw/*", pass: true, replace_links: false}]`)
	o := r.Mirror()
	if len(o.Forward) > 0 || *r.StaleIfError != time.Hour || len(warnings) > 0 {
		t.Errorf("forward %v, stale_if_error %s, warnings %q", o.Forward, r.StaleIfError, warnings)
	}
	for target, want := range map[string]string{
		"/simple/acme-a/": "10s true", "/simple/b/": "1m0s true", "/simple/raw/a": "<nil> false", "/a.whl": "1m0s false", "/a.tar.gz": "1m0s false", "/other": "1m0s false",
	} {
		if rule := o.Rule(target); fmt.Sprint(rule.TTL, o.ReplacesLinks(target)) != want {
			t.Errorf("%s: %v %v, want %s", target, rule.TTL, o.ReplacesLinks(target), want)
		}
	}
	if _, warnings := mustParseMirror(t, `profile: git, rules: [{path: "/*", ttl: 1m}]`); len(warnings) != 3 || !strings.Contains(warnings[0], "*/git-upload-pack never counts") {
		t.Errorf("a rule that hides the profile's: %q", warnings)
	}
}

func TestAProfileIsAdvisedByItsPathsUntilItsKeysAreSet(t *testing.T) {
	pull := []string{"/v2/", "/v2/a/manifests/1", "/v2/a/blobs/sha256:0f"}
	const recipe = `forward: ["*"], stale_if_error: 8760h, rules: [{path: "*.x", ttl: 1h}]`
	for _, row := range []struct {
		keys  string
		paths []string
		want  string
	}{
		{"strict: false", pull, "images"},
		{recipe, pull, "images"},
		{"profile: api", pull, ""},
		{"strict: false", []string{"/simple/a/", "/simple/b/"}, "pip"},
		{recipe, []string{"/simple/a/"}, ""},
		{"strict: false", []string{"/a", "/b", "/c", "/d", "/e.jar"}, ""},
		{"preserve_host: true", []string{"/", "/about/", "/theme/style.css", "/logo.svg"}, "site"},
		{"strict: false", nil, ""},
	} {
		if r, _ := mustParseMirror(t, row.keys); r.AdvisedProfile(row.paths) != row.want {
			t.Errorf("%s, %q: %q, want %q", row.keys, row.paths, r.AdvisedProfile(row.paths), row.want)
		}
	}
}

func TestTheRuleThatTTLAddsIsNeverReportedAsUnmatched(t *testing.T) {
	r, _ := mustParseMirror(t, `ttl: 1m, rules: [{path: /a}]`)
	o := r.Mirror()
	if list := o.Patterns().Unmatched(); len(o.Rules) != 2 || len(list) != 1 || list[0].Value != "/a" {
		t.Errorf("of the rules %+v, these are unmatched: %+v", o.Rules, list)
	}
}

func TestProfilesSayWhatPathsHoldAtAnyDepth(t *testing.T) {
	for keys, rows := range map[string]string{
		"npm, ttl: 1m": "/a=index /x/npm/@a%2fauth=index /token/-/token-1.tgz=file /-/whoami=none /-/npm/v1/tokens=none /x/-/v1/done=none",
		"npm":          "/oauth=index /token=index /-=index /groups/1/-/packages/npm/csrf=index /groups/1/-/packages/npm/-/whoami=none",
		"downloads":    "/team/app/-/raw/main/install.sh=file /auth/a.tgz=file /p2/google/auth.json=file",
		"pip":          "/x/pypi/simple/oauth2/=index /jwt/=index /account/=index /x/a.whl=file /account/login/=none /_/oidc/mint-token=none",
		"go":           "/x/oauth2/@v/list=file /login=none",
		"cargo":        "/x/config.json=index /oa/ut/oauth2=file /3/j/jwt=file /api/private/session/begin=none /api/v1/me/tokens=none",
		"maven":        "/org/auth/a/1/a-1.jar.asc=file /org/auth/a/maven-metadata.xml=file /org/a/1-SNAPSHOT/a.jar=file",
		"models":       "/a/b/resolve/main/c=file /api/models/a/b/xet-read-token/main=none",
		"git":          "/a/info/refs=file /a/git-receive-pack=history /a/info/lfs/objects/batch=none",
		"images":       "/v2/a/manifests/1=file /v2/token=none",
		"api":          "/a.tgz=none",

		"npm, strict: true":                                 "/a=none",
		`npm, rules: [{path: "/a*", pass: true}]`:           "/a=none /b=index",
		`npm, rules: [{path: "/a*", ttl: 1s}]`:              "/a=index",
		`npm, rules: [{path: "/a*", content: none}]`:        "/a.tgz=none /b=index",
		`npm, rules: [{path: "/a*", replace_links: false}]`: "/a=none /b=index",
	} {
		r, _ := mustParseMirror(t, "profile: "+keys)
		for row := range strings.FieldsSeq(rows) {
			if target, want, _ := strings.Cut(row, "="); string(r.Mirror().ContentOf(target)) != want {
				t.Errorf("%s: %s holds %s, want %s", keys, target, r.Mirror().ContentOf(target), want)
			}
		}
	}
	if _, _, err := parseMirror("rules: [{path: /a, content: all}]", aToken); err == nil || !strings.Contains(err.Error(), "file, index, history or none") {
		t.Errorf("an unknown kind: %v", err)
	}
}

func TestAnExceptionThatAnEarlierRuleHidesIsRefused(t *testing.T) {
	_, _, err := parseMirror(`rules: [{path: "*", content: file}, {path: /a, ttl: 1m, content: none}]`, aToken)
	if err == nil || !strings.Contains(err.Error(), "content: it never counts") {
		t.Errorf("got %v", err)
	}
}

func TestNoProfileGivesATTL(t *testing.T) {
	for _, name := range Profiles() {
		r, _ := mustParseMirror(t, "profile: "+name)
		for _, rule := range r.Mirror().Rules {
			hasTTL := rule.TTL != nil && *rule.TTL > 0 || rule.TTL == nil && rule.Immutable
			if hasTTL || len(rule.StatusTTL) > 0 {
				t.Errorf("%s: %+v", name, rule)
			}
		}
	}
}

func TestTheProfileOfAnAPIReplacesLinksOnlyInJSON(t *testing.T) {
	r, _ := mustParseMirror(t, `profile: api, rules: [{path: "/timed/*", ttl: 1m}, {path: "/pages/*", replace_links: true}]`)
	for target, want := range map[string]bool{"/a": true, "/timed/a": true, "/pages/a": false} {
		if rule := r.Mirror().Rule(target); !rule.ReplaceLinks || rule.OnlyJSON != want {
			t.Errorf("%s: %+v", target, rule)
		}
	}
}
