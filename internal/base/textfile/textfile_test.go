package textfile_test

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/edgecache/edgecache/internal/base/textfile"
)

// inUTF16 returns a text in the form in which Windows saves it.
func inUTF16(text string, order binary.AppendByteOrder) []byte {
	var data []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		data = order.AppendUint16(data, unit)
	}
	return data
}

func TestATextIsReadInEachEncoding(t *testing.T) {
	const text = "name: Zoë 🚀\r\nb: 1\n"
	for name, data := range map[string][]byte{
		"UTF-8":                []byte(text),
		"UTF-8 with a mark":    []byte("\ufeff" + text),
		"UTF-16LE with a mark": inUTF16("\ufeff"+text, binary.LittleEndian),
		"UTF-16BE with a mark": inUTF16("\ufeff"+text, binary.BigEndian),
	} {
		path := filepath.Join(t.TempDir(), "x")
		if err := os.WriteFile(path, data, 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := textfile.Read(path); string(got) != text || err != nil {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
}

func TestBytesWithoutAMarkStayAsTheyAre(t *testing.T) {
	for _, data := range []string{"", "a", "\xff", "a\x00b\x00", "Zo\xeb", "\x1f\x8b\x08"} {
		if got := textfile.Decode([]byte(data)); string(got) != data {
			t.Errorf("%q is read as %q", data, got)
		}
	}
}

func TestAFileThatIsNoTextIsRefused(t *testing.T) {
	for data, want := range map[string]string{
		"\x1f\x8b\x08":         "line 1",
		"a: b\nname: Zo\xeb\n": "line 2",
		"a: b\nc\x00d":         "line 2",
		string(inUTF16("a: b\n", binary.LittleEndian)): "line 1",
	} {
		path := filepath.Join(t.TempDir(), "x")
		if err := os.WriteFile(path, []byte(data), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := textfile.Read(path); err == nil || !strings.Contains(err.Error(), want+": not a text in UTF-8") {
			t.Errorf("%q: %v, want %s", data, err, want)
		}
	}
}
