package textfile_test

import (
	"slices"
	"testing"

	"github.com/edgecache/edgecache/internal/base/textfile"
)

func TestLinesEndAsOnAnySystem(t *testing.T) {
	got := slices.Collect(textfile.EachLine(textfile.LineFeeds([]byte("a\r\n b \rc\n\r\rd\r"))))
	if want := []textfile.Line{{Number: 1, Text: "a"}, {Number: 2, Text: "b"}, {Number: 3, Text: "c"}, {Number: 6, Text: "d"}}; !slices.Equal(got, want) {
		t.Errorf("found %v, want %v", got, want)
	}
}
