package mirror_test

import (
	"io"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/mirror"
)

func TestLinksAreComparedAsURLs(t *testing.T) {
	for _, row := range []struct{ address, equal, others string }{
		{"https://o.example/v1", "https://o.example:443/v1 HTTPS://O.Example/v1", "https://o.example:80/v1 https://o.example:4430/v1 https://o.example/V1"},
		{"http://O.example:80", "http://o.example Http://o.example:80", "http://o.example:8080 http://o.example:443 https://o.example http://o.example:80@a"},
		{"http://o.example:8080", "http://O.EXAMPLE:8080", "http://o.example http://o.example:80 http://o.example:80800"},
		{"https://[fd00::a]", "https://[FD00::A]:443", "https://[fd00::a]:8443 https://[fd00::a:443]"},
	} {
		o := &mirror.Options{Address: row.address}
		for isEqual, bases := range map[bool]string{true: row.equal, false: row.others} {
			for base := range strings.FieldsSeq(bases) {
				if _, rest, ok := mirror.CutLink(base+"/a", o.Links()); ok != isEqual || ok && rest != "/a" {
					t.Errorf("%s in a header of %s: %q, %t", base, row.address, rest, ok)
				}
				stored := `{"next": "` + base + `/a"}`
				shown := stored
				if isEqual {
					shown = `{"next": "http://m/a"}`
				}
				if mirror.HasLink([]byte(stored), o.Links()) != isEqual {
					t.Errorf("%s has a link to %s: %t", stored, row.address, !isEqual)
				}
				j := o.NewJSONLinks()
				expectWhereverCut(t, stored, shown, func(r io.Reader) io.Reader { return mirror.ReplaceLinks(r, false, o.Links(), "http://m") })
				expectWhereverCut(t, stored, shown, func(r io.Reader) io.Reader { return o.RelinkIndex(r, false, "/", mirror.View{Base: "http://m"}) })
				expectWhereverCut(t, stored, shown, func(r io.Reader) io.Reader { return j.Replace(r, false, "/a", "http://m", true) })
				expectWhereverCut(t, shown, stored, func(r io.Reader) io.Reader { return j.Restore(r, false, jsonWrite("/a", "http://m")) })
			}
		}
	}
}

func TestAWriteMaySpellTheMirrorInAnyWay(t *testing.T) {
	for _, base := range []string{"http://m", "http://M:80"} {
		expectWhereverCut(t, `["HTTP://M/a", "http://m:80/b", "http://m:81/c"]`, `["https://o.example/v1/a", "https://o.example/v1/b", "http://m:81/c"]`,
			func(r io.Reader) io.Reader { return jsonLinks().Restore(r, false, jsonWrite("/a", base)) })
	}
}
