package suite_test

import (
	"os"
	"os/exec"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/suite"
)

func TestTheDigestOfCodeCoversWhatItsRootCanReach(t *testing.T) {
	const helpers = `package p
// A comment.
type mock struct{ field int }
func (m *mock) ServeHTTP() { git(); send("method", size) }
const other, size = 1, "constant"
func npm() { git(); send("neighbour") }`
	digest := func(helpers string) string {
		files := fstest.MapFS{"a.go": {Data: []byte("package p; func git() { serve(&mock{}) }")}, "b.go": {Data: []byte(helpers)}}
		return suite.ReadCode(t, files).Digest(t, "git")
	}
	for word, counts := range map[string]bool{"field": true, "method": true, "constant": true, "comment": false, "neighbour": false} {
		if changed := digest(strings.Replace(helpers, word, "x", 1)) != digest(helpers); changed != counts {
			t.Errorf("a change of the %s changes the digest: %t", word, changed)
		}
	}
}

func TestTheDigestOfFilesCoversEditsButNoLeftovers(t *testing.T) {
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip(err)
	}
	t.Chdir(t.TempDir())
	if err := os.MkdirAll("cmd/edgecache", 0o700); err != nil {
		t.Fatal(err)
	}
	testkit.WriteFile(t, "cmd/client.py", "a")
	if out, err := exec.Command("sh", "-c", "git init && git add .").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	before := suite.DigestFiles(t, "cmd")
	if testkit.WriteFile(t, "cmd/client.pyc", "b"); suite.DigestFiles(t, "cmd") != before {
		t.Error("an untracked file changes the digest")
	}
	if testkit.WriteFile(t, "cmd/client.py", "b"); suite.DigestFiles(t, "cmd") == before {
		t.Error("an edit leaves the digest as it was")
	}
}
