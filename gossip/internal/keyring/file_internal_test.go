package keyring

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"
)

const (
	oneKey   = "the first key of the cluster"
	otherKey = "another key of the cluster"
)

func writeSecretFile(t *testing.T, text string) (path string) {
	t.Helper()
	path = filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func inUTF16(text string) string {
	b := []byte{0xFF, 0xFE}
	for _, unit := range utf16.Encode([]rune(text)) {
		b = binary.LittleEndian.AppendUint16(b, unit)
	}
	return string(b)
}

func TestASecretFileIsReadAsPeopleSaveIt(t *testing.T) {
	const random = "\xfe\x01\x80random bytes, as of /dev/urandom"
	for text, want := range map[string][]string{
		oneKey:                       {oneKey},
		"\ufeff" + oneKey + "\r\n":   {oneKey},
		inUTF16(oneKey + "\r\n"):     {oneKey},
		"# of the EU\n\n" + oneKey:   {oneKey},
		otherKey + "\n#x\n" + oneKey: {otherKey, oneKey},
		"#only-line-0123456789":      {"#only-line-0123456789"},
		random:                       {random},
		"\xff\xfe\x01\xd8" + random:  {"\xff\xfe\x01\xd8" + random},
		"k\x00" + random:             {"k\x00" + random},
	} {
		f, err := readKeys(writeSecretFile(t, text))
		if got := texts(f.keys); err != nil || !slices.Equal(got, want) {
			t.Errorf("%q: %q, %v; want %q", text, got, err, want)
		}
	}
	for text, want := range map[string]string{
		"":                         "no key in it",
		"# one comment\n# another": "no key in it: lines that begin with # are comments",
		"\n" + oneKey[:5] + "\u200b" + oneKey[5:]: "line 2: character 6 is invisible (U+200B)",
	} {
		if _, err := readKeys(writeSecretFile(t, text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
}

func TestCommentsOutliveARotation(t *testing.T) {
	path := writeSecretFile(t, "# of the EU\n"+oneKey+"\n")
	k, err := Open(path, "", nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := k.Step("install", otherKey); err != nil {
		t.Fatal(err)
	}
	if b, err := os.ReadFile(path); err != nil || string(b) != "# of the EU\n"+oneKey+"\n"+otherKey+"\n" {
		t.Errorf("%q, %v", b, err)
	}
}

func texts(keys [][]byte) (list []string) {
	for _, key := range keys {
		list = append(list, string(key))
	}
	return list
}
