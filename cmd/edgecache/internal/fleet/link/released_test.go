package link_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/fleet/link"
)

func TestAMemberPassesOnTheIDsOfTheEarlierReleaseAndKeepsThem(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "cluster.json")
	if err := os.WriteFile(file, []byte(`["t1-own"]`), 0o600); err != nil {
		t.Fatal(err)
	}
	p := openParent(t, "member", func(_ *parent, o *link.ParentSetup) { o.File = file })
	answer := p.Answer(t.Context(), []byte(`L["t2-heard"]`))
	kept, _ := os.ReadFile(file)
	for _, got := range [][]byte{answer, kept} {
		if want := `["0","t1-own","t2-heard"]`; strings.TrimSpace(string(got)) != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
}
