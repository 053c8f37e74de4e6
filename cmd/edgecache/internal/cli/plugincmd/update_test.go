package plugincmd

import (
	"io/fs"
	"maps"
	"os"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

func mustRun(t *testing.T, args ...string) string {
	t.Helper()
	code, out, errs := plugin(t, args...)
	if code != 0 {
		t.Fatalf("%q: %d %s%s", args, code, out, errs)
	}
	return out
}

// shop returns the texts of all files in the folder shop.
func shop(t *testing.T) map[string]string {
	t.Helper()
	texts, dir := map[string]string{}, os.DirFS("shop")
	err := fs.WalkDir(dir, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		text, err := fs.ReadFile(dir, name)
		texts[name] = string(text)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return texts
}

func wantShop(t *testing.T, want map[string]string) {
	t.Helper()
	got := shop(t)
	both := maps.Clone(got)
	maps.Copy(both, want)
	for name := range both {
		if got[name] != want[name] {
			t.Errorf("%s has %.80q, want %.80q", name, got[name], want[name])
		}
	}
}

func remove(t *testing.T, paths ...string) {
	t.Helper()
	for _, path := range paths {
		if err := os.RemoveAll(path); err != nil {
			t.Fatal(err)
		}
	}
}

// pretend makes the kit in shop that of another version, in which some files differ. "" is one that it lacks.
func pretend(t *testing.T, version string, differs map[string]string) {
	t.Helper()
	m, err := readMark("shop")
	if err != nil {
		t.Fatal(err)
	}
	files, texts := kitFiles{}, shop(t)
	for name := range m.Files {
		files[name] = []byte(texts[name])
	}
	for name, text := range differs {
		files[name] = []byte(text)
		if testkit.WriteFile(t, "shop/"+name, text); text == "" {
			delete(files, name)
			remove(t, "shop/"+name)
		}
	}
	testkit.WriteFile(t, "shop/"+markFile, string(markOf(files, m.Language, m.Kind, version)))
}

func wantSaid(t *testing.T, said string, texts ...string) {
	t.Helper()
	for _, want := range texts {
		if !strings.Contains(said, want) {
			t.Errorf("%q is not in:\n%s", want, said)
		}
	}
}

func TestEachNewKitHasAMarkAndALicenceAndIsKnownWithoutThem(t *testing.T) {
	t.Chdir(t.TempDir())
	for lang := range languages {
		for _, kind := range []string{"filter", "adapter", "handler"} {
			if (&pluginPlan{name: "shop", lang: lang, kind: kind}).validate() != nil {
				continue
			}
			mustRun(t, "new", "shop", "--lang", lang, "--kind", kind)
			fresh := shop(t)
			wantSaid(t, fresh[markFile], `version: "v0.8.0"`)
			wantSaid(t, fresh[licenseFile], "Apache License")
			wantSaid(t, mustRun(t, "update", "shop"), "up to date")
			remove(t, "shop/"+markFile, "shop/"+licenseFile)
			wantSaid(t, mustRun(t, "update", "shop"), "was from edgecache 0.6 or older, and is now from v0.8.0")
			wantShop(t, fresh)
			remove(t, "shop")
		}
	}
}

func TestAnUpdateChangesOnlyTheFilesOfTheKit(t *testing.T) {
	t.Chdir(t.TempDir())
	mustRun(t, "new", "shop")
	want := shop(t)
	if err := os.Mkdir("shop/pdk/go/gone", 0o755); err != nil {
		t.Fatal(err)
	}
	pretend(t, "v0.7.0", map[string]string{"pdk/go/call.go": "old\n", "pdk/go/verdict.go": "", "pdk/go/gone/gone.go": "old"})
	testkit.WriteFile(t, "shop/pdk/go/call.go", "old\r\n")
	for _, own := range []string{"shop.go", "pdk/go/mine.go", "pdk/go/doc.go"} {
		want[own] = "mine"
		testkit.WriteFile(t, "shop/"+own, "mine")
	}
	wantSaid(t, mustRun(t, "update", "shop"), "removed   pdk/go/gone/gone.go\nreplaced  pdk/go/call.go\nadded     pdk/go/verdict.go\nkept      pdk/go/doc.go with your edits",
		"was from edgecache v0.7.0, and is now from v0.8.0")
	wantShop(t, want)
	if exists("shop", "pdk/go/gone") {
		t.Error("an empty folder is left")
	}
}

func TestAnUpdateLosesNoEdit(t *testing.T) {
	t.Chdir(t.TempDir())
	mustRun(t, "new", "shop")
	want := shop(t)
	pretend(t, "v0.7.0", map[string]string{"pdk/go/call.go": "old", "pdk/go/verdict.go": "", "pdk/go/gone.go": "old"})
	for name, savedAs := range map[string]string{"call.go": "call.go.orig2", "call.go.orig": "call.go.orig", "verdict.go": "verdict.go.orig", "gone.go": "gone.go.orig"} {
		want["pdk/go/"+savedAs] = "my " + name
		testkit.WriteFile(t, "shop/pdk/go/"+name, "my "+name)
	}
	before := shop(t)
	_, _, errs := plugin(t, "update", "shop")
	wantSaid(t, errs, "nothing changed", "\n  pdk/go/call.go\n  pdk/go/gone.go\n  pdk/go/verdict.go\n--force")
	wantShop(t, before)
	wantSaid(t, mustRun(t, "update", "shop", "--force"), "saved     pdk/go/call.go.orig2")
	wantShop(t, want)
}

func TestAKitWithoutAMarkIsComparedWithThoseOfTheReleases(t *testing.T) {
	released, err := os.ReadFile("testdata/wasm.go.released")
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(t.TempDir())
	mustRun(t, "new", "shop")
	want := shop(t)
	remove(t, "shop/"+markFile)
	testkit.WriteFile(t, "shop/pdk/go/wasm.go", string(released)+"// mine\n")
	_, _, errs := plugin(t, "update", "shop")
	wantSaid(t, errs, "nothing changed", "\n  pdk/go/wasm.go\n")
	testkit.WriteFile(t, "shop/pdk/go/wasm.go", string(released))
	wantSaid(t, mustRun(t, "update", "shop"), "replaced  pdk/go/wasm.go")
	wantShop(t, want)
}

func TestTheKitsImportsFollowTheGoModule(t *testing.T) {
	t.Chdir(t.TempDir())
	mustRun(t, "new", "shop", "--kind", "adapter")
	remove(t, "shop/go.mod")
	testkit.WriteFile(t, "go.mod", "module example.com/team // all our code\n")
	mustRun(t, "update", "shop")
	wantSaid(t, shop(t)["pdk/go/adapter/httpclient/httpclient.go"], `"example.com/team/shop/pdk/go/adapter`)
}

func TestAnUpdateRefusesWhatIsNoOlderKit(t *testing.T) {
	mark := func(from, to string) func(*testing.T) {
		return func(t *testing.T) {
			testkit.WriteFile(t, "shop/"+markFile, strings.Replace(shop(t)[markFile], from, to, 1))
		}
	}
	for want, spoil := range map[string]func(*testing.T){
		"from edgecache 0.9-dev, which is newer than this program, v0.8.0": mark(`"v0.8.0"`, "0.9-dev\nlater: key"),
		`version: "new": a version of edgecache expected; restore`:         mark("v0.8.0", "new"),
		`"pdk/c/../../shop.c": a file of the kit`:                          mark("pdk/c/edgecache.h", "pdk/c/../../shop.c"),
		"shop has no kit": func(t *testing.T) { remove(t, "shop/pdk") },
		"the kits of several languages": func(t *testing.T) {
			remove(t, "shop/"+markFile)
			testkit.WriteFile(t, "shop/"+typesFile, "types")
		},
	} {
		t.Chdir(t.TempDir())
		mustRun(t, "new", "shop", "--lang", "c")
		spoil(t)
		before := shop(t)
		if code, _, errs := plugin(t, "update", "shop", "--force"); code == 0 || !strings.Contains(errs, want) {
			t.Errorf("%d %s, want %s", code, errs, want)
		}
		wantShop(t, before)
	}
}
