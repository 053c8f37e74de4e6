package plugincmd

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/pdk"
)

// newHandler creates a handler in the folder shop, builds it, and runs its fixture.
func newHandler(t *testing.T, lang string, prepare func()) {
	withToolchains(t)
	t.Chdir(t.TempDir())
	if code, out, errs := plugin(t, "new", "--kind", "handler", "--lang", lang, "shop"); code != 0 {
		t.Fatalf("new: %d %s%s", code, out, errs)
	}
	prepare()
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
