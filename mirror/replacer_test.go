package mirror_test

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"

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
