package term

import (
	"bytes"
	"io"
	"strings"
	"testing"
	"unicode/utf8"
)

func TestTextMayBeWrittenInParts(t *testing.T) {
	text := "größe 注册表 👩‍👩‍👧 \x1b[31mred\rx\u009b1m\u202etxt.exe"
	var whole, parts bytes.Buffer
	io.WriteString(&QuotingWriter{W: &whole}, text)
	w := &QuotingWriter{W: &parts}
	for i := range len(text) {
		io.WriteString(w, text[i:i+1])
	}
	if parts.String() != whole.String() || !utf8.ValidString(whole.String()) {
		t.Errorf("in parts it is\n%q, whole\n%q", parts.String(), whole.String())
	}
	io.WriteString(w, "\xe2\x80")
	if err := w.Flush(); err != nil || !strings.HasSuffix(parts.String(), `\xe2\x80`) {
		t.Errorf("half a character at the end: %v, %q", err, parts.String())
	}
}
