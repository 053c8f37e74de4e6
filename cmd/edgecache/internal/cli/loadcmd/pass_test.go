package loadcmd

import (
	"strings"
	"testing"

	"github.com/edgecache/edgecache/cmd/edgecache/load"
	"github.com/edgecache/edgecache/internal/testkit"
)

// The test stops before the question, so it connects to nothing.
func TestTheServersInAFileNeedConsent(t *testing.T) {
	list, err := load.OpenList(t.Context(), testkit.Files(t, "urls", "http://127.0.0.1:1/a\nhttp://z.example/b\n"), load.ListOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer list.Close()
	f := loadFlags{options: load.Options{List: list}}
	if err := f.options.Check(); err != nil {
		t.Fatal(err)
	}
	if err := mayLoad(f.loaded(), false, nil); err == nil || !strings.Contains(err.Error(), "z.example") {
		t.Error(err)
	}
}
