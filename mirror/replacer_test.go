package mirror_test

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/edgecache/edgecache/internal/base/gunzip"
	"github.com/edgecache/edgecache/mirror"
)

var links = []mirror.Link{{URL: "https://o.example/v1"}, {URL: "http://f.example", Path: "/f"}}

func TestLinksAreReplacedWhereverABodyIsCut(t *testing.T) {
	const others = `https://o.example/v10 https://o.example/ http://f.example.example http://f.example:81 http://f.example@a httphtt`
	for text, want := range map[string]string{
		`"https://o.example/v1/a" 'http://f.example'`: `"http://m/a" 'http://m/f'`,
		`"https:\/\/o.example\/v1\/a"`:                `"http:\/\/m\/a"`,
		"httphttp://f.example\nhttp://f.example":      "httphttp://m/f\nhttp://m/f",
		"\x00http://f.example/":                       "\x00http://f.example/",
		others:                                        others,
	} {
		for _, body := range []io.Reader{iotest.OneByteReader(strings.NewReader(text)), iotest.DataErrReader(strings.NewReader(text))} {
			if err := iotest.TestReader(mirror.ReplaceLinks(body, false, links, "http://m"), []byte(want)); err != nil {
				t.Errorf("%s: %v", text, err)
			}
		}
	}
}

func TestAPackedIndexStaysPackedAndHalfOfOneFails(t *testing.T) {
	const lines = 150_000
	var packed bytes.Buffer
	z := gzip.NewWriter(&packed)
	io.WriteString(z, strings.Repeat("http://f.example/a\n", lines))
	z.Close()
	read := func(body []byte) (string, error) {
		z, err := gzip.NewReader(mirror.ReplaceLinks(bytes.NewReader(body), true, links, "http://m"))
		if err != nil {
			return "", err
		}
		text, err := io.ReadAll(z)
		return string(text), err
	}
	if got, err := read(packed.Bytes()); err != nil || got != strings.Repeat("http://m/f/a\n", lines) {
		t.Errorf("%d bytes, %v", len(got), err)
	}
	if _, err := read(packed.Bytes()[:packed.Len()/2]); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("half of it: %v", err)
	}
	if _, err := read([]byte("not packed at all")); !errors.Is(err, gzip.ErrHeader) {
		t.Errorf("no gzip: %v", err)
	}
}

func TestAStreamIsHeldBackOnlyWithinALink(t *testing.T) {
	type rewrite = func(body io.Reader, packed bool) io.Reader
	index := func(json bool) rewrite {
		return func(body io.Reader, packed bool) io.Reader {
			return indexBelowAPath().RelinkIndex(body, packed, "/a/", mirror.View{Base: "http://m", JSON: json})
		}
	}
	text := func(body io.Reader, packed bool) io.Reader {
		return mirror.ReplaceLinks(body, packed, links, "http://m")
	}
	json := func(body io.Reader, packed bool) io.Reader {
		return jsonLinks().Replace(body, packed, "/a", "http://m", true)
	}
	for _, row := range []struct {
		rewrite    rewrite
		sent, want string
	}{
		{text, `<p>step 1</p>`, `<p>step 1</p>`},
		{text, "at: http://f.example/a\n...", "at: http://m/f/a\n..."},
		{text, `<a href="http://f.exa`, `<a href="`},
		{json, `{"event": "started"}` + "\n", `{"event": "started"}` + "\n"},
		{json, `[{"url":"https://o.example/v1/a","done":true,"part":0.5},`, `[{"url":"http://m/a","done":true,"part":0.5},`},
		{json, `{"a\\":"\"","text":"it beg`, `{"a\\":"\"","text":"it beg`},
		{json, `{"url":"git+https://o.example/v1/a`, `{"url":"`},
		{index(false), `<a href="/simple/b/">b</a>`, `<a href="../b/">b</a>`},
		{index(false), `<a href="/simple/b`, `<a href="`},
		{index(true), `{"url":"https://o.example/simple/a.whl"}`, `{"url":"http://m/a.whl"}`},
	} {
		var packed bytes.Buffer
		z := gzip.NewWriter(&packed)
		io.WriteString(z, row.sent)
		z.Flush()
		for isPacked, sent := range map[bool]io.Reader{false: strings.NewReader(row.sent), true: &packed} {
			if got := untilPause(sent, isPacked, row.rewrite); got != row.want {
				t.Errorf("of %s (packed: %t) came %s, want %s", row.sent, isPacked, got, row.want)
			}
		}
	}
}

// untilPause returns the text that a client has when a rewrite begins to wait for more than was sent.
func untilPause(sent io.Reader, packed bool, rewrite func(io.Reader, bool) io.Reader) string {
	var received, atPause bytes.Buffer
	pause := readerFunc(func([]byte) (int, error) {
		atPause.Write(received.Bytes())
		return 0, io.ErrNoProgress
	})
	io.Copy(struct{ io.Writer }{&received}, rewrite(io.MultiReader(sent, pause), packed))
	if !packed {
		return atPause.String()
	}
	text, _ := io.ReadAll(gunzip.NewReader(&atPause)) // it has no end yet
	return string(text)
}
