package mirror_test

import (
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/edgecache/edgecache/mirror"
)

func jsonLinks() *mirror.JSONLinks {
	return (&mirror.Options{Address: "https://o.example/v1", Hosts: []string{"http://f.example"}}).NewJSONLinks()
}

func jsonWrite(target, base string) mirror.Write {
	return mirror.Write{Target: target, Base: base, Syntax: mirror.SyntaxJSON}
}

// expectWhereverCut reads a text byte by byte, also when the replacer holds back nothing of it.
func expectWhereverCut(t *testing.T, text, want string, change func(io.Reader) io.Reader) {
	t.Helper()
	padding := strings.Repeat(" ", 5000)
	for _, after := range []string{"", "\n", padding} {
		got, err := io.ReadAll(change(iotest.OneByteReader(strings.NewReader(text + after))))
		if err != nil || string(got) != want+after {
			t.Errorf("%s\n= %s, %v; want\n  %s", text, strings.TrimSpace(string(got)), err, want)
		}
	}
}

func TestInJSONOnlyAStringThatIsAURLIsALink(t *testing.T) {
	j := jsonLinks()
	const texts = `["see ORIGIN/a", "ORIGIN/a is down", "ORIGIN/a\nb", "ORIGIN/a\u0020b", "[a](ORIGIN/a)", "\"ORIGIN/a\"", "ORIGIN0", "ORIGIN\u0030"]`
	origins, mirrors := strings.ReplaceAll(texts, "ORIGIN", "https://o.example/v1"), strings.ReplaceAll(texts, "ORIGIN", "http://m")
	for stored, shown := range map[string]string{
		`{"a\\": "https://o.example/v1/a?b=ü", "": "https://o.example/v1", "http://f.example/c": 1}`: `{"a\\": "http://m/a?b=ü", "": "http://m", "http://m/_hosts/f.example/c": 1}`,
		`["\"", "https:\/\/o.example\/v1\/a", "git+https://o.example/v1/a.git"]`:                     `["\"", "http:\/\/m\/a", "git+http://m/a.git"]`,
		origins: origins,
		mirrors: mirrors,
	} {
		expectWhereverCut(t, stored, shown, func(r io.Reader) io.Reader { return j.Replace(r, false, "/a", "http://m", true) })
		expectWhereverCut(t, shown, stored, func(r io.Reader) io.Reader { return j.Restore(r, false, jsonWrite("/b", "http://m")) })
	}
	expectWhereverCut(t, `["\u0068ttp\u003a\u002F\u002fm\u002fa", "git\u002Bhttp://m"]`, `["https://o.example/v1\u002fa", "git\u002Bhttps://o.example/v1"]`,
		func(r io.Reader) io.Reader { return j.Restore(r, false, jsonWrite("/a", "http://m")) })
}

func TestALinkGetsBackWhatItsDocumentHadLast(t *testing.T) {
	j := jsonLinks()
	const toMirror, toOrigin = `{"url": "http://m/a"}`, `{"url": "https://o.example/v1/a"}`
	for _, stored := range []string{toMirror, toOrigin} {
		expectWhereverCut(t, stored, toMirror, func(r io.Reader) io.Reader { return j.Replace(r, false, "/doc?a=1", "http://m", true) })
		expectWhereverCut(t, toMirror, stored, func(r io.Reader) io.Reader { return j.Restore(r, false, jsonWrite("/doc", "http://m")) })
		expectWhereverCut(t, toMirror, toOrigin, func(r io.Reader) io.Reader { return j.Restore(r, false, jsonWrite("/other", "http://m")) })
	}
}

func TestALineOfJSONIsNotHeldBack(t *testing.T) {
	lines := io.MultiReader(strings.NewReader(`"http://m/a"`+"\n"), readerFunc(func([]byte) (int, error) {
		t.Error("the next line is awaited")
		return 0, io.EOF
	}))
	piece := make([]byte, 100)
	if n, _ := jsonLinks().Restore(lines, false, jsonWrite("/a", "http://m")).Read(piece); string(piece[:n]) != `"https://o.example/v1/a"`+"\n" {
		t.Errorf("%q", piece[:n])
	}
}

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(p []byte) (int, error) { return f(p) }
