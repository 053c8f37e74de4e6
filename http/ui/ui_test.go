package ui_test

import (
	"bytes"
	"compress/gzip"
	"io"
	"regexp"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/http/ui"
)

// mostBytes is how much a browser may have to load for the whole dashboard.
const mostBytes = 150 << 10

func TestTheDashboardIsSmall(t *testing.T) {
	t.Parallel()
	files, err := ui.Files()
	if err != nil {
		t.Fatal(err)
	}
	total := 0
	for name, f := range files {
		unpacked, err := gzip.NewReader(bytes.NewReader(f.Gzip))
		if err != nil {
			t.Fatal(err)
		}
		if body, err := io.ReadAll(unpacked); err != nil || !bytes.Equal(body, f.Body) {
			t.Errorf("%s: compressed, it has other bytes: %v", name, err)
		}
		if f.MediaType == "" {
			t.Errorf("%s has no media type", name)
		}
		total += len(f.Gzip)
	}
	if total > mostBytes {
		t.Errorf("%d bytes, the most is %d", total, mostBytes)
	}
}

var mentions = regexp.MustCompile(`(?m)(?:^import .*from |src=|href=)"([^"#$]+)"`)

// TestEveryFileIsThere checks what the files ask for. It also finds scripts
// that the page does not load early, so that they would come one after the other.
func TestEveryFileIsThere(t *testing.T) {
	t.Parallel()
	files, err := ui.Files()
	if err != nil {
		t.Fatal(err)
	}
	page := string(files[ui.Index].Body)
	for name, f := range files {
		if strings.HasPrefix(name, "lib/") {
			continue
		}
		for _, found := range mentions.FindAllSubmatch(f.Body, -1) {
			if wanted := strings.TrimPrefix(string(found[1]), "./"); files[wanted] == nil {
				t.Errorf("%s needs %s, which is not there", name, wanted)
			} else if !strings.Contains(page, `"`+wanted+`"`) {
				t.Errorf("%s does not mention %s", ui.Index, wanted)
			}
		}
	}
}
