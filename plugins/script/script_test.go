package script_test

import (
	"crypto/ed25519"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/plugins/script"
)

func TestTheEngineIsNoOlderThanItsSources(t *testing.T) {
	sources, _ := filepath.Glob("engine/*")
	var now strings.Builder
	for _, path := range sources {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprintf(&now, "%x  %s\n", sha256.Sum256(text), filepath.ToSlash(path))
	}
	if built, err := os.ReadFile("engine.sum"); err != nil || string(built) != now.String() {
		t.Errorf("the engine was built from\n%s(%v), and its sources are\n%smake wasm builds it again", built, err, &now)
	}
}

func TestAManifestIsAComment(t *testing.T) {
	for source, want := range map[string]string{
		"/* edgecache\nname: a\n*/\nlet a; /* other */": "\nname: a\n",
		"\ufeff/*edgecache {name: a}*/":                 " {name: a}",
		"let a;\r\n\r\n/*! edgecache\r\nname: a\r\n*/":  "\n\n\r\nname: a\r\n",
		"/* edgecache's filter */":                      "",
		"/* edgecache name: a":                          "",
		"\x00asm/* edgecache name: a */":                "",
	} {
		if got := string(script.Manifest([]byte(source))); got != want {
			t.Errorf("%q has the manifest %q, want %q", source, got, want)
		}
	}
}

func TestAWrongManifestIsExplained(t *testing.T) {
	for source, want := range map[string]string{
		"export function filter(all) { return all }":                   "a script begins with a comment such as /* edgecache",
		"// mine\n\n/* edgecache\nname: a\nkind: filter\nneed: {}\n*/": "line 6",
		"\xff\xfe/\x00*\x00":                                            "UTF-8 expected",
		"/* edgecache {name: a} */":                                     "filter, adapter or handler expected",
		"/* edgecache {name: a, kind: adapter, sockets: [tcp]} */":      "a script has only fetch",
		"/* edgecache {name: a, kind: filter, needs: {headers: [A]}}*/": "in lower case",
	} {
		path := filepath.Join(t.TempDir(), "mine.js")
		if err := os.WriteFile(path, []byte(source), 0o644); err != nil {
			t.Fatal(err)
		}
		_, err := modules.Load(path, "", "")
		wantError(t, err, want)
	}
}

func TestScriptsShareOneCompilation(t *testing.T) {
	dir, compilations := filepath.Join(t.TempDir(), "plugins"), 0
	c := guest.NewCache(dir, func(_ []byte, code string, _ uint32) error {
		compilations++
		if err := os.Mkdir(code, 0o700); err != nil {
			return err
		}
		return os.WriteFile(filepath.Join(code, "code"), nil, 0o600)
	}, guest.Defaults(), discard)
	var hashes []string
	for _, code := range []string{"// one", "// two", "// three"} {
		m, err := c.Load(write(t, "kind: filter", code), "", "")
		if err != nil {
			t.Fatal(err)
		}
		c.Prune([]string{m.Key()})
		if hashes = append(hashes, m.SHA256); !strings.HasPrefix(m.Key(), m.SHA256+"-") {
			t.Errorf("the key %s does not keep the download of %s", m.Key(), m.SHA256)
		}
	}
	if compilations != 1 || len(slices.Compact(hashes)) != 3 {
		t.Errorf("%d compilations for the versions %v, want one for three", compilations, hashes)
	}
}

func TestASignatureCoversAScript(t *testing.T) {
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	o := guest.Options{Trust: []string{guest.PublicText(key)}}
	path := write(t, "kind: filter", "export const filter = (all) => all;")
	if _, err := guest.Sign(path, "", key); err != nil {
		t.Fatal(err)
	}
	if err := o.CheckTrusted(path); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(write(t, "kind: filter", "export const filter = () => [];"), path); err != nil {
		t.Fatal(err)
	}
	wantError(t, o.CheckTrusted(path), "sign")
}
