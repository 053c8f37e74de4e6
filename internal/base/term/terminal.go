package term

import (
	"fmt"
	"io"
	"os"
	"sync"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"golang.org/x/text/width"
)

// A QuotingWriter quotes control characters, so that a terminal shows the whole
// text and obeys nothing in it. Texts from registries, files and nodes may
// contain escape sequences. A quoted character looks like \u001b, which means
// the same in JSON, so JSON stays valid.
type QuotingWriter struct {
	W io.Writer

	mu  sync.Mutex // protects cut, and keeps writes in order
	cut []byte     // the beginning of a character whose other bytes come with the next Write
}

func (q *QuotingWriter) Write(p []byte) (int, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	text := append(q.cut, p...)
	whole := len(text) - cutOff(text)
	q.cut = append([]byte(nil), text[whole:]...)
	if _, err := q.W.Write(quote(text[:whole], isObeyed)); err != nil {
		return 0, err
	}
	return len(p), nil
}

// Flush writes the bytes of a character that was never completed.
func (q *QuotingWriter) Flush() error {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.cut) == 0 {
		return nil
	}
	_, err := q.W.Write(quote(q.cut, isObeyed))
	q.cut = nil
	return err
}

func (q *QuotingWriter) Size() (columns, rows int) { return Size(q.W) }

// cutOff returns how many bytes at the end of a text belong to a character that
// is not complete.
func cutOff(text []byte) int {
	for n := 1; n < utf8.UTFMax && n <= len(text); n++ {
		if tail := text[len(text)-n:]; utf8.RuneStart(tail[0]) {
			if utf8.FullRune(tail) {
				return 0
			}
			return n
		}
	}
	return 0
}

// quote returns text in which the bad characters, and the bytes that are no
// characters, are replaced by their codes.
func quote(text []byte, bad func(rune) bool) []byte {
	out := make([]byte, 0, len(text))
	for len(text) > 0 {
		r, n := utf8.DecodeRune(text)
		switch {
		case r == utf8.RuneError && n == 1:
			out = fmt.Appendf(out, `\x%02x`, text[0])
		case !bad(r):
			out = append(out, text[:n]...)
		case r > 0xffff:
			high, low := utf16.EncodeRune(r)
			out = fmt.Appendf(out, `\u%04x\u%04x`, high, low)
		default:
			out = fmt.Appendf(out, `\u%04x`, r)
		}
		text = text[n:]
	}
	return out
}

// isObeyed reports whether a terminal does more with a character than show it.
// These are control characters, and those that reorder the text around them.
// Marks within words that are written from right to left, and characters that
// join emoji, are ordinary text.
func isObeyed(r rune) bool {
	if r == '\n' || r == '\t' {
		return false
	}
	return unicode.IsControl(r) || r >= '\u2028' && r <= '\u202e' || r >= '\u2066' && r <= '\u2069'
}

// Quote returns text as a [QuotingWriter] writes it.
func Quote(text string) string { return string(quote([]byte(text), isObeyed)) }

// Clean returns text in a form that fits on one line. In addition to control
// characters, it quotes line breaks and tabs.
func Clean(text string) string {
	return string(quote([]byte(text), func(r rune) bool { return r == '\n' || r == '\t' || isObeyed(r) }))
}

// Size returns the size of the terminal to which w writes, or 0, 0 if
// it is no terminal, or its size is not known.
func Size(w io.Writer) (columns, rows int) {
	switch w := w.(type) {
	case *os.File:
		columns, rows, _ = windowSize(w) // 0, 0 for anything but a terminal
		return columns, rows
	case interface{ Size() (columns, rows int) }:
		return w.Size()
	}
	return 0, 0
}

func IsTerminal(w io.Writer) bool {
	f, ok := w.(*os.File)
	if !ok {
		return false
	}
	_, _, err := windowSize(f)
	return err == nil
}

// Width returns how many columns a text takes on a terminal.
func Width(text string) int {
	n := 0
	for _, r := range text {
		n += runeWidth(r)
	}
	return n
}

func runeWidth(r rune) int {
	switch {
	case r < '\u0300':
		return 1
	case unicode.In(r, unicode.Mn, unicode.Me, unicode.Cf): // these are joined to the character before them
		return 0
	}
	switch width.LookupRune(r).Kind() {
	case width.EastAsianWide, width.EastAsianFullwidth:
		return 2
	}
	return 1
}
