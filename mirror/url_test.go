package mirror_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/mirror"
)

func TestTheURLOfANameLeadsBackToIt(t *testing.T) {
	long := "/graph?q=" + strings.Repeat("x", 600)
	for target, want := range map[string]string{
		"/": "/", "/price?id=1": "/price?id=1", "/caf%c3%a9": "/caf%c3%a9", "/a//b": "/a//b", "//x": "//x", "/all?of=*": "/all?of=*",
		"/a?id=1&token=hush": "/a?id=1&token=[not shown]", long: "/graph?[not shown]",
	} {
		name := new(mirror.Options).NameOf(target, nil)
		url, _ := mirror.URLOf(name)
		of, err := mirror.PurgeSelector("m", url)
		leadsBack := slices.ContainsFunc(mirror.Spellings(of.Prefix), func(prefix string) bool { return strings.HasPrefix(name, prefix) })
		if url != want || err != nil || !leadsBack {
			t.Errorf("the name %q has the URL %q, want %q; that selects %q, %v", name, url, want, of.Prefix, err)
		}
	}
}
