package mirror_test

import (
	"encoding/json"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/edgecache/edgecache/mirror"
)

func TestTheFirstBytesOfABodyTellItsSyntax(t *testing.T) {
	for want, starts := range map[mirror.Syntax][]string{
		mirror.SyntaxJSON: {`{"a": "b",`, "\ufeff\n [[[", `{}`, `[1e999, 2,`, `["` + strings.Repeat("a", 5000)},
		mirror.SyntaxForm: {"a=", "a%5B0%5D[b]=", "flag&a="},
		mirror.SyntaxXML:  {`<?xml version="1.0" encoding="ISO-8859-1"?>`, `<a b="c">`},
		mirror.SyntaxNone: {"<!DOCTYPE html>", "<html>", "<3 ", "[global]", "[2024-01-01]", "{{ a }}", `"a","b"`, "a = ", "cpu,host=", "\x00"},
	} {
		for _, start := range starts {
			pause := readerFunc(func([]byte) (int, error) {
				t.Errorf("%.20q: more is awaited", start)
				return 0, io.EOF
			})
			if got := mirror.SniffSyntax(io.MultiReader(iotest.OneByteReader(strings.NewReader(start)), pause), true); got != want {
				t.Errorf("%.20q: %d, want %d", start, got, want)
			}
		}
	}
}

func FuzzRestoringDoesNotDependOnTheCuts(f *testing.F) {
	f.Add("a=http%3A%2F%2Fm%2Fa&b=%5B%22http:%5C/%5C/m%22&c=http://m/a+b&d=http://m%")
	f.Add(`{"a": "HTTP://m:80/_hosts/f.example/a", "b": "http:\/\/m/_mirrors/c"}`)
	f.Add("a: http://m\nb: http://m:")
	f.Add(`<a b='http://m/a'>http:&#x2F;&#47;m <c><![CDATA[http://m]]></c><d>http://m/a b</d>`)
	f.Add("--b\r\n\r\nhttp://m/a\r\n--b\r\nContent-Length: 12\r\n\r\n[\"http://m\"]\r\n--bb\r\n--b--")
	f.Fuzz(func(t *testing.T, body string) {
		mirror.SniffSyntax(strings.NewReader(body), true)
		for _, syntax := range []mirror.Syntax{mirror.SyntaxJSON, mirror.SyntaxForm, mirror.SyntaxText, mirror.SyntaxXML, mirror.SyntaxParts} {
			w := mirror.Write{Target: "/a", Base: "http://m", Syntax: syntax, ContentType: "multipart/mixed; boundary=b"}
			whole, _ := io.ReadAll(jsonLinks().Restore(strings.NewReader(body), false, w))
			cut, _ := io.ReadAll(jsonLinks().Restore(iotest.OneByteReader(strings.NewReader(body)), false, w))
			if !strings.Contains(strings.ToLower(body), "http") && syntax == mirror.SyntaxParts && string(whole) != body {
				t.Errorf("%q has no link, and gives %q", body, whole)
			}
			// The replacer gives up at the piece that has a zero byte. It expects escapes only in the strings of valid JSON.
			isBroken := strings.Contains(body, "\x00") || syntax == mirror.SyntaxJSON && !json.Valid([]byte(body))
			if string(whole) != string(cut) && !isBroken {
				t.Errorf("syntax %d: %q gives %q, and in pieces %q", syntax, body, whole, cut)
			}
		}
	})
}
