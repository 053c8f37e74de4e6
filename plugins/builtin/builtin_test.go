package builtin_test

import (
	"bytes"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/plugins/builtin"
	examples "github.com/edgecache/edgecache/wasm-examples"
)

func TestEachExampleIsBuiltIn(t *testing.T) {
	manifests, err := filepath.Glob("../../wasm-examples/*/*.yaml")
	if err != nil || len(manifests) == 0 {
		t.Fatal("no examples: ", err)
	}
	for _, manifest := range manifests {
		name := filepath.Base(filepath.Dir(manifest))
		p, err := builtin.Find(builtin.Prefix+name, "")
		if err != nil {
			t.Fatal(err)
		}
		if p.Summary == "" || len(p.Summary) > 60 {
			t.Errorf("%s: its first line must be a comment of at most 60 characters that says what the plugin does, and is %q", manifest, p.Summary)
		}
		readmes, _ := filepath.Glob(filepath.Join(filepath.Dir(manifest), "*", "README.md"))
		if len(p.Languages) == 0 || len(p.Languages) != len(readmes) {
			t.Fatalf("%s has the languages %q, and the READMEs %q", name, p.Languages, readmes)
		}
		if module, err := p.Module(); err != nil || !bytes.HasPrefix(module, []byte("\x00asm")) {
			t.Errorf("%s has no module, which make wasm builds: %v", name, err)
		}
	}
}

func TestTheSmallestModuleIsBuiltIn(t *testing.T) {
	p, err := builtin.Find("zone-affinity", "filter")
	if err != nil || p.Stem != "zone" || !slices.Equal(p.Languages, []string{"c", "rust", "as", "go"}) {
		t.Errorf("%+v, %v", p, err)
	}
}

func TestTheExamplesAddAtMostFourMegabytes(t *testing.T) {
	total := int64(0)
	err := fs.WalkDir(examples.Files, ".", func(_ string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		info, err := d.Info()
		if err == nil {
			total += info.Size()
		}
		return err
	})
	if err != nil || total == 0 || total > 4_000_000 {
		t.Errorf("the program embeds %d bytes of wasm-examples, at most 4 000 000 expected: %v", total, err)
	}
	t.Logf("%d bytes", total)
}

func TestAWrongNameIsAnsweredWithTheRightOnes(t *testing.T) {
	for _, c := range []struct{ name, kind, want, not string }{
		{"builtin:zone", "filter", `no built-in filter "zone" (did you mean zone-affinity?); the built-in filters are allow-list, canary, `, "eureka"},
		{"builtin:eurika", "adapter", `no built-in adapter "eurika" (did you mean eureka?); the built-in adapters are `, "tenant"},
		{"builtin:tenant", "adapter", `"tenant" is a built-in filter; the built-in adapters are `, "canary"},
		{"builtin:npm", "filter", `"npm" is a built-in adapter; the built-in filters are `, "eureka"},
		{"builtin:", "", `no built-in plugin ""; the built-in plugins are allow-list, canary, `, "did you mean"},
		{"builtin:tenant/c", "", `no built-in plugin "tenant/c"`, "filter"},
		{"builtin:../pdk", "", `no built-in plugin "../pdk"`, "did you mean"},
	} {
		if _, err := builtin.Find(c.name, c.kind); err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), c.not) {
			t.Errorf("%s as %q: %v, want %s and not %s", c.name, c.kind, err, c.want, c.not)
		}
	}
}
