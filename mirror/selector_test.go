package mirror_test

import (
	"errors"
	"net/http"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

func TestAURLCoversItsVariantsAndNoOtherURL(t *testing.T) {
	url, _ := mirror.URLSelector("m", mirror.TargetOf("http://mirror.example:8081/./a"))
	root, _ := mirror.URLSelector("m", mirror.TargetOf("https://mirror.example"))
	prefix, _ := mirror.PrefixSelector("m", "/./a")
	all, _ := mirror.PrefixSelector("m", "/")
	for name, want := range map[string][4]bool{
		"a#": {true, false, true, true}, "a#Accept=b&@=0": {true, false, true, true}, "a?b#": {false, false, true, true},
		"ab#": {false, false, true, true}, "#Accept=a": {false, true, false, true},
	} {
		for i, s := range []registry.Selector{url, root, prefix, all} {
			if s.Covers(registry.Key{Registry: "m", Name: name}, nil) != want[i] || s.Covers(registry.Key{Registry: "other", Name: name}, nil) {
				t.Errorf("%+v covers %q: want %v, and only in its registry", s, name, want[i])
			}
		}
	}
	if _, err := mirror.URLSelector("m", "/"+strings.Repeat("a", registry.MaxName)); !errors.Is(err, mirror.ErrTooLong) {
		t.Errorf("a URL that is longer than any name: %v", err)
	}
}

func TestAWriteChangesItsURLItsLinksAndThePrefixesOfItsRule(t *testing.T) {
	o := options(func(o *mirror.Options) {
		o.Address += "/base/"
		o.Rules = []mirror.Rule{{Path: "/beat", Invalidate: []string{"none"}}, {Path: "/s/*", Invalidate: []string{"/s", "/t/"}},
			{Path: "/hook", Pass: true}, {Path: "/sorted", SortParameters: true}, {Path: "/dropped", DropParameters: []string{"token"}}}
	})
	for _, c := range [][3]string{
		{"/a?b", "", "a?b#"},
		{"/ä|%2f?|", "/b|", "%C3%A4%7C%2f?|# b%7C#"},
		{"/beat", "/c", ""},
		{"/s/1", "", "s/1# s t/"},
		{"/a/b", "c%2Fd?e", "a/b# a/c%2Fd?e#"},
		{"/a", "/a", "a#"},
		{"/a", "https://origin.example/base/c", "a# c#"},
		{"/a", "https://origin.example/b%61se/c", "a# c#"},
		{"/a", "/base/c", "a# c#"},
		{"/a", "base/c", "a# base/c#"},
		{"/a", "https://origin.example/basement", "a#"},
		{"/a", "http://mirror.example/c", "a# c#"},
		{"/a", "//other.example/c", "a#"},
		{"/a", "%zz", "a#"},
		{"/hook", "", "hook#"},
		{"/hook?code=S", "", "hook? hook#"},
		{"/a", "/hook?code=S", "a# hook? hook#"},
		{"/a?id=1&access%5Ftoken=S&sig=S", "/b?X-Amz-Signature=S", "a?id=1&access%5Ftoken= b?X-Amz-Signature="},
		{"/?token=S", "#top", "?token="},
		{"/a?token=&key=colour", "/b?key=0123456789abcdef", "a?token=&key= b?key="},
		{"/a", "/sorted?token=S&id=1", "a# sorted?token= sorted?id=1&token="},
		{"/a", "/dropped?token=S", "a# dropped?token= dropped#"},
	} {
		for _, header := range []string{"Location", "Content-Location"} {
			var got []string
			for _, s := range o.Changed(c[0], "mirror.example", http.Header{header: {c[1]}}) {
				got = append(got, mirror.WithoutSecrets(s, false)[0].Prefix)
			}
			if strings.Join(got, " ") != c[2] {
				t.Errorf("%s with %s: %s changes %q, want %q", c[0], header, c[1], got, c[2])
			}
		}
	}
}
