package plugincmd

import (
	"io/fs"
	"os"
	"os/exec"
	"path"
	"regexp"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/pdk"
)

// guards has a line of each template, and a check of a header that an author might put in its place.
var guards = map[string]struct{ file, line, guarded string }{
	"go": {"shop/shop.go", "handler.Handle(nil, mux)", `handler.Handle(nil, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.UserAgent() == "crawler" { w.WriteHeader(403) } else if r.UserAgent() == "member" {
		handler.Admit(handler.Verdict{Header: http.Header{"User-Agent": nil}}) } else { mux.ServeHTTP(w, r) } }))`},
	"rust": {"shop/shop.rs", `"/old" =>`, `_ if request.headers().get("user-agent").map_or(false, |agent| agent == "crawler") =>
		Response::builder().status(403).body(Body::default())?,
		_ if request.headers().get("user-agent").map_or(false, |agent| agent == "member" && edgecache::now_ms() > 0) =>
		edgecache::admit(edgecache::Verdict { remove: vec![http::header::USER_AGENT], ..Default::default() }), "/old" =>`},
	"js": {"shop/shop.js", "async fetch(request) {", `async fetch(request, env, ctx) {
		if (request.headers.get("user-agent") === "member") return ctx.admit({headers: {"user-agent": null}});
		if (request.headers.get("user-agent") === "crawler" || Date.now() < 0) return new Response("", {status: 403});`},
}

// guardedCases want no result kept. The node cannot see that a check in Go or Rust reads the clock.
const guardedCases = `
exchanges: [{request: GET /item, answer: "{}"}, {request: GET /stock, answer: "{}"}]
cases:
  - {request: GET /item, headers: {user-agent: crawler}, status: 403}
  - {request: GET /item, headers: {user-agent: member, a: b}, admits: {headers: {user-agent: "", a: b}}, cacheable: false}
  - {request: GET /item, cacheable: false}
  - {request: GET /product, cacheable: false}
  - {request: GET /old, status: 301, cacheable: false}
`

// newHandler creates a handler in the folder shop, adds a guard, builds it, and runs its fixtures.
func newHandler(t *testing.T, lang string, prepare func()) {
	withToolchains(t)
	t.Chdir(t.TempDir())
	if code, out, errs := plugin(t, "new", "--kind", "handler", "--lang", lang, "shop"); code != 0 {
		t.Fatalf("new: %d %s%s", code, out, errs)
	}
	prepare()
	guard := guards[lang]
	source, err := os.ReadFile(guard.file)
	if err != nil {
		t.Fatal(err)
	}
	save(t, guard.file, strings.Replace(string(source), guard.line, guard.guarded, 1))
	save(t, "shop/tests/guarded.yaml", guardedCases)
	for _, step := range []string{"build", "test"} {
		if code, out, errs := plugin(t, step, "shop"); code != 0 {
			t.Fatalf("%s: %d %s%s", step, code, out, errs)
		}
	}
}

func inShop(t *testing.T, program string, args ...string) (string, error) {
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Dir = "shop"
	said, err := cmd.CombinedOutput()
	return string(said), err
}

// A promise that came with the template would hide a check of the time that the author adds.
// Only of a script's handler does the node know whether it has read the clock.
func TestNoOtherTemplateThanAScriptsHandlerIsCacheable(t *testing.T) {
	sources, err := fs.Glob(pdk.Files, "new/*/*/NAME.*")
	if err != nil || len(sources) == 0 {
		t.Fatalf("the templates are %q: %v", sources, err)
	}
	comment := regexp.MustCompile(`//.*|(?s:/\*.*?\*/)`)
	for _, name := range sources {
		source, err := pdk.Files.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		marks := strings.Contains(strings.ToLower(comment.ReplaceAllString(string(source), "")), "cacheable")
		if want := path.Dir(name) == "new/handler/js"; marks != want {
			t.Errorf("%s is cacheable: %t, want %t", name, marks, want)
		}
	}
}

func TestANewHandlerInJavaScriptWorks(t *testing.T) { newHandler(t, "js", func() {}) }

func TestANewHandlerInGoWorks(t *testing.T) {
	testkit.Integration(t, "compilers")
	newHandler(t, "go", func() {})
	if said, err := inShop(t, "go", "test", "./..."); err != nil {
		t.Errorf("%v\n%s", err, said)
	}
}

// The kit's own tests run here too, because they need the crates of a plugin.
func TestANewHandlerInRustWorks(t *testing.T) {
	testkit.Integration(t, "compilers")
	program := cargo.program(".")
	newHandler(t, "rust", func() {
		if program == "" || !cargo.able(program) {
			t.Skip("no Cargo for WebAssembly")
		}
		t.Setenv("RUSTC", rustcOf(program))
		if said, err := inShop(t, program, "fetch"); err != nil {
			t.Skipf("Cargo cannot get the crates: %s", said)
		}
	})
	passes := func() {
		if said, err := inShop(t, program, "test"); err != nil || strings.Contains(said, "running 0 tests") {
			t.Errorf("%v\n%s", err, said)
		}
	}
	passes()
	ofKit, err := pdk.Files.ReadFile("rust/handler/kit_test.rs")
	if err != nil {
		t.Fatal(err)
	}
	save(t, "shop/shop.rs", string(ofKit))
	passes()
}
