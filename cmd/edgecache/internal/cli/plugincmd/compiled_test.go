package plugincmd

import (
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/plugins/guest"
)

// codeFiles returns the files with machine code below the directory of cacheVariable.
func codeFiles(t *testing.T, dir string) (files []os.FileInfo) {
	t.Helper()
	paths, _ := filepath.Glob(filepath.Join(dir, "edgecache/compiled/*/code/*/*"))
	for _, path := range paths {
		info, err := os.Stat(path)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, info)
	}
	return files
}

func TestAModuleIsCompiledOnce(t *testing.T) {
	dir := t.TempDir()
	t.Setenv(cacheVariable, dir)
	var first os.FileInfo
	for _, args := range [][]string{{"test"}, {"test"}, {"bench", "--time", "0"}} {
		if code, out, errs := plugin(t, append(args, zoneModule)...); code != 0 || errs != "" {
			t.Fatalf("%q: %d %s%s", args, code, out, errs)
		}
		files := codeFiles(t, dir)
		if len(files) != 1 || first != nil && !files[0].ModTime().Equal(first.ModTime()) {
			t.Fatalf("%q: the code is in %v, want the one file of the first run", args, files)
		}
		first = files[0]
	}
}

func TestACommandLeavesTheCodeThatAnotherHasJustKept(t *testing.T) {
	dir := t.TempDir()
	t.Setenv(cacheVariable, dir)
	var others []os.FileInfo
	overtaken := func(module []byte, cacheDir string, pages uint32) error {
		plugin(t, "test", zoneModule)
		others = codeFiles(t, dir)
		return guest.Compile(module, cacheDir, pages)
	}
	cache := guest.NewCache(userCode(streams{}).dir, overtaken, guest.Options{}, slog.New(slog.DiscardHandler))
	if _, err := cache.Load(zoneModule, zoneManifest, ""); err != nil {
		t.Fatal(err)
	}
	if now := codeFiles(t, dir); !slices.EqualFunc(now, others, os.SameFile) || len(now) != 1 {
		t.Errorf("the code is in %v, want the other command's %v", now, others)
	}
}

func TestAPluginIsTestedWithoutADirectoryForCode(t *testing.T) {
	t.Setenv("XDG_CACHE_HOME", "")
	t.Setenv("HOME", "")
	temp := t.TempDir()
	for dir, warns := range map[string]bool{"": false, testkit.Files(t, "a-file", ""): true} {
		t.Setenv(cacheVariable, dir)
		t.Setenv("TMPDIR", temp)
		if code, out, errs := plugin(t, "test", zoneModule); code != 0 || strings.Contains(errs, "warning: compiled code is not cached: ") != warns {
			t.Errorf("%q: %d %s%s", dir, code, out, errs)
		}
	}
	if left, err := os.ReadDir(temp); err != nil || len(left) > 0 {
		t.Errorf("%v, left: %v", err, left)
	}
}

func TestTheCodeThatWasUsedLongestAgoIsPruned(t *testing.T) {
	c := compiledCode{dir: t.TempDir()}
	for name, age := range map[string]time.Duration{"a": 20 * time.Minute, "b": 30 * time.Minute, "c": 35 * time.Minute, "new-busy": 40 * time.Minute, "new-left": 2 * time.Hour} {
		entry, used := filepath.Join(c.dir, name), time.Now().Add(-age)
		save(t, filepath.Join(entry, "code"), "10 bytes..")
		if err := os.Chtimes(entry, used, used); err != nil {
			t.Fatal(err)
		}
	}
	c.prune(25)
	var left []string
	entries, _ := os.ReadDir(c.dir)
	for _, e := range entries {
		left = append(left, e.Name())
	}
	if want := []string{"a", "b", "new-busy"}; !slices.Equal(left, want) {
		t.Errorf("%q are left, want %q", left, want)
	}
}

func TestABuildSaysWhatCompilingTakesAndKeepsTheCode(t *testing.T) {
	dir := t.TempDir()
	t.Setenv(cacheVariable, dir)
	for range 2 { // the second time, the code is there already
		var out strings.Builder
		err := (&pluginBuild{module: zoneModule}).conclude(streams{&out, &out}, 1)
		if says := regexp.MustCompile(`^compiling it takes [0-9.]+ s of CPU time and [1-9][0-9]* MiB`); err != nil || !says.MatchString(out.String()) || len(codeFiles(t, dir)) != 1 {
			t.Errorf("%v: %s; the code is in %v", err, &out, codeFiles(t, dir))
		}
	}
	const returnsNothing = "\x00asm\x01\x00\x00\x00" + "\x01\x05\x01\x60\x00\x01\x7f" + "\x03\x02\x01\x00" + "\x0a\x04\x01\x02\x00\x0b"
	err := (&pluginBuild{module: testkit.Files(t, "x.wasm", returnsNothing)}).conclude(streams{}, 1)
	if err == nil || !strings.Contains(err.Error(), "no node would load") {
		t.Errorf("a module that the compiler refuses: %v", err)
	}
}
