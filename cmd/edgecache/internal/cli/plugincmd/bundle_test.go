package plugincmd

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

const scriptHead = "/* edgecache\nname: f\nkind: filter\n*/\n"

func TestWhichScriptsAreBundled(t *testing.T) {
	const imports = scriptHead + `import { a } from "./a.js";`
	for _, c := range []struct {
		files map[string]string
		want  string
	}{
		{map[string]string{"f.ts": scriptHead, "lib.ts": "", "edgecache.d.ts": scriptHead}, "f.ts"},
		{map[string]string{"f.ts": scriptHead, "f.js": scriptHead, "f.bundle.js": scriptHead}, "f.ts"},
		{map[string]string{"f.js": imports, "a.js": ""}, "f.js"},
		{map[string]string{"f.mjs": scriptHead + "export {\n  filter,\n} from './a.js';"}, "f.mjs"},
		{map[string]string{"f.js": scriptHead, "f.bundle.js": imports}, "f.js"},
		{map[string]string{"f.js": scriptHead + "important();"}, "no source"},
		{map[string]string{"f.js": imports, "g.js": imports}, "2 scripts to bundle"},
		{map[string]string{"f.ts": `import { a } from "./a";`}, "AssemblyScript"},
		{map[string]string{"f.ts": "", "wrangler.toml": "name = 'a'\nmain = 'f.ts'"}, "f.ts"},
		{map[string]string{"f.ts": scriptHead, "wrangler.toml": ""}, "f.ts"},
		{map[string]string{"f.go": "", "wrangler.toml": ""}, "Go"},
		{map[string]string{"f.js": "", "wrangler.jsonc": `{"domain": "a", "main": "f.js"}`}, "f.js"},
	} {
		b := pluginBuild{dir: t.TempDir()}
		for name, text := range c.files {
			save(t, filepath.Join(b.dir, name), text)
		}
		var got string
		switch chain, err := b.find(); {
		case err != nil:
			got = err.Error()
		case chain == &bundler:
			got = filepath.Base(b.source)
		default:
			got = chain.language
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%q: %s, want %s", slices.Sorted(maps.Keys(c.files)), got, c.want)
		}
	}
}

func TestTheCommandsFindWhatABuildHasMadeOfAWorker(t *testing.T) {
	t.Setenv("PATH", "")
	t.Chdir(t.TempDir())
	save(t, "wrangler.toml", "main = 'src/index.ts'")
	save(t, "eslint.config.js", "export default [];")
	save(t, "../beyond.json", "{}")
	save(t, "src/index.ts", "import '../../beyond.json'; export default { fetch: (): Response => new Response() };")
	if code, _, errs := plugin(t, "build", "."); code != 0 {
		t.Fatal(errs)
	}
	if got, err := moduleAt("."); filepath.ToSlash(got) != "src/index.bundle.js" {
		t.Errorf("the module is %q, %v", got, err)
	}
}

func TestABuildFailsIfNoNodeWouldLoadItsModule(t *testing.T) {
	const manyLocals = "\x00asm\x01\x00\x00\x00\x01\x04\x01\x60\x00\x00\x03\x02\x01\x00\x0a\x07\x01\x05\x01\xff\x7f\x7f\x0b"
	b := pluginBuild{module: filepath.Join(t.TempDir(), "a.wasm")}
	save(t, b.module, manyLocals)
	for size, want := range map[int]string{31 << 20: "a node loads at most 16777216", len(manyLocals): "more than 10000 locals"} {
		if err := b.conclude(streams{}, size); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%d bytes: %v, want %s", size, err, want)
		}
	}
}

func TestTheCommandsSayThatAWorkerLacksMain(t *testing.T) {
	t.Setenv("PATH", "")
	t.Setenv(cacheVariable, t.TempDir())
	t.Chdir(t.TempDir())
	save(t, "wrangler.toml", "name = 'a'")
	for _, file := range []string{"src/index.ts", "index.ts", "eslint.config.js"} {
		save(t, file, "export default {};")
		for _, line := range []string{"build", "test", "test wrangler.toml", "inspect ."} {
			if code, _, errs := plugin(t, strings.Fields(line)...); code == 0 || !strings.Contains(errs, "wrangler.toml: main: missing") {
				t.Errorf("%s beside %s: %d %s", line, file, code, errs)
			}
		}
	}
}

func TestAWorkersFixturesHaveItsVariables(t *testing.T) {
	testkit.Costly(t)
	t.Setenv(cacheVariable, t.TempDir())
	t.Chdir(t.TempDir())
	save(t, "wrangler.toml", "main = 'src/a/index.ts'\nvars = {A = 'a', B = 'b'}")
	save(t, "src/a/index.ts", "export default { fetch: (_: Request, env: Env) => new Response(env.A + env.B) };")
	save(t, "tests/f.yaml", "{config: {B: own}, cases: [{request: GET /, answer: aown}]}")
	for _, line := range []string{"test .", "build .", "test .", "test src/a/index.ts", "test src/a/index.bundle.js"} {
		if code, out, errs := plugin(t, strings.Fields(line)...); code != 0 {
			t.Errorf("%s: %s%s", line, out, errs)
		}
	}
	watching(t, "test", "--watch").shows(t, "1 fixture, 1 case")
}

func TestAWatchLooksAtWhatAScriptMayImport(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, path := range strings.Fields("f.ts f.bundle.js lib/a.js package.json node_modules/x/x.js notes.md") {
		save(t, path, "")
	}
	save(t, "f.ts", scriptHead)
	for _, path := range []string{".", "f.ts", "f.bundle.js"} {
		w := watch{pluginTest: &pluginTest{}, path: path, build: pluginBuild{dir: "."}}
		files := w.look()
		if got := filepath.ToSlash(strings.Join(slices.Sorted(maps.Keys(files.sources)), " ")); !files.builds || got != "f.ts lib/a.js package.json" {
			t.Errorf("%s: it builds: %t, and looks at %s", path, files.builds, got)
		}
	}
}

func TestTypeScriptIsBundledAndErrorsNameItsLines(t *testing.T) {
	testkit.Costly(t)
	t.Setenv(cacheVariable, t.TempDir())
	t.Chdir(t.TempDir())
	const library = "/*! edgecache {name: other, kind: adapter} */\ninterface Unused {}\n\nexport function choose<T>(all: T[]): T[] {\n"
	save(t, "f.ts", scriptHead+"import { choose } from './lib/choose';\nexport const filter = (all: Instance[]) => choose(all);")
	save(t, "lib/choose.ts", library+"  return [all[1], all[0]];\n}")
	save(t, "tests/f.yaml", laxFixture)
	for _, command := range []string{"build", "test"} {
		if code, out, errs := plugin(t, command); code != 0 || !strings.Contains(out, map[string]string{"build": "f.bundle.js", "test": "1 case"}[command]) {
			t.Fatalf("%s: %d %s%s", command, code, out, errs)
		}
	}
	s := watching(t, "test", "--watch")
	s.shows(t, "1 case, also with 5000 instances")
	save(t, "lib/choose.ts", library+"  throw new Error('no');\n}")
	s.shows(t, "lib/choose.ts:5:", "Error: no")
}
