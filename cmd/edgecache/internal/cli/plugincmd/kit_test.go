package plugincmd

import (
	"bytes"
	"io/fs"
	"os"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/pdk"
)

func TestTheKitHasTheLicenceOfTheRepository(t *testing.T) {
	want, err := os.ReadFile("../../../../../LICENSE")
	if got, _ := fs.ReadFile(pdk.Files, "LICENSE"); err != nil || !bytes.Equal(got, want) {
		t.Errorf("pdk/LICENSE is no copy of LICENSE: %v", err)
	}
}

// The sum is that of `printf 'import "pdk/go/adapter"\n' | sha256sum`.
func TestTheSumOfAFileIgnoresLineEndsAndTheNameOfTheModule(t *testing.T) {
	for _, text := range []string{"import \"shop/pdk/go/adapter\"\n", "\ufeffimport \"example.com/a/b/pdk/go/adapter\"\r\n"} {
		if got := kitSum([]byte(text)); got != "06fd59971678c08e" {
			t.Errorf("%q has the sum %s", text, got)
		}
	}
}

func TestABuildMentionsOnlyAKitThatAnUpdateWouldChange(t *testing.T) {
	t.Chdir(t.TempDir())
	mustRun(t, "new", "shop", "--lang", "js")
	mentions := func(want string) {
		t.Helper()
		if code, _, errs := plugin(t, "build", "shop"); code != 0 || !strings.Contains(errs, want) || want == "" && errs != "" {
			t.Errorf("build: %d %q, want %q", code, errs, want)
		}
	}
	pretend(t, "v0.7.0", nil)
	mentions("")
	pretend(t, "v0.7.0", map[string]string{typesFile: "old"})
	mentions("note: the kit in shop is from edgecache v0.7.0; edgecache plugin update shop")
	pretend(t, "v0.9.0", nil)
	mentions("")
	remove(t, "shop/pdk")
	mentions("is from edgecache 0.6 or older")
}
