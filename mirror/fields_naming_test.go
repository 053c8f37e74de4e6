package mirror_test

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// randomFields returns up to 40 fields of all roles.
func randomFields(random *rand.Rand) (h mirror.Fields) {
	all := headers("Accept", "*/*", "Accept", "b/c, a/b", "Accept-Language", "*", "Accept-Language", "de", "Host", "a", "Range", "bytes=1-",
		"Cookie", "", "Cookie", "a=b", "Authorization", "AWS4-A Credential=id/x", "X-Api-Key", "k", "X-Team", "red", "X-Team", "blue", "User-Agent", "u",
		"Forwarded", "for=a", "Forwarded", "for=a;host=b", "X-Forwarded-Server", "s", ":content", "c", ":ttl", "1", ":wish", "identity=X-Team:k")
	all = append(all, mirror.MarkLogin.On(mirror.Field{Name: "Authorization"}), mirror.MarkMoved.On(mirror.Field{Name: "User-Agent", Value: "u"}))
	for range random.IntN(41) {
		h = append(h, all[random.IntN(len(all))])
	}
	return h
}

func TestTheNamingFieldsGiveTheNameOfAll(t *testing.T) {
	random, signer := rand.New(rand.NewPCG(1, 2)), mirror.NewSigner([]byte("key"))
	for _, o := range []*mirror.Options{
		options(nil),
		options(func(o *mirror.Options) { o.Former, o.Vary = true, []string{"User-Agent"} }),
		options(func(o *mirror.Options) { o.PreserveHost, o.Forward = true, []string{"*"} }),
		options(func(o *mirror.Options) { o.IdentityHeaders, o.Replaced = []string{"X-Team"}, []string{"X-Api-Key"} }),
	} {
		names := func(h mirror.Fields) string {
			return string(o.AppendDigest(o.AppendName(nil, "/a", h), h)) + " " + string(signer.Append([]byte("a#"), o, h))
		}
		for range 100 {
			h := randomFields(random)
			if got, want := names(o.AppendNaming(nil, h)), names(h); got != want {
				t.Fatalf("%v: %s, want %s", h, got, want)
			}
		}
	}
}

func TestFieldsAreSortedStablyHoweverMany(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 100 {
		h := randomFields(random)
		want := slices.SortedStableFunc(slices.Values(h), func(a, b mirror.Field) int { return strings.Compare(a.Name, b.Name) })
		if h.Sort(); !slices.EqualFunc(h, want, mirror.Field.Equal) {
			t.Fatalf("%v, want %v", h, want)
		}
	}
}

func TestAUsualAcceptIsNamedLikeAnotherSpelling(t *testing.T) {
	o := options(nil)
	for _, h := range []mirror.Fields{headers("Accept", "text/css,*/*;q=0.1"), headers("Accept", "*/*;q=0.1, text/css")} {
		if got := string(o.AppendName(nil, "/a", h)); got != "a#Accept=text%2Fcss,%20*%2F*;q=0.1" {
			t.Errorf("%v: %s", h, got)
		}
	}
	if got := string(o.AppendName(nil, "/a", headers("Accept", "*/*", "Accept", "a/b"))); got != "a#Accept=a%2Fb,%20*%2F*" {
		t.Errorf("with a further line: %s", got)
	}
}

func TestCookiesAreIgnoredAsGlobsMatch(t *testing.T) {
	words := strings.Fields("a b ab abc ba * ? a* a? *b a*c ?b a*b* a*bc")
	for _, glob := range words {
		o := mirror.Options{IgnoreCookies: []string{glob}}
		for _, name := range append(words, "") {
			if got := o.IgnoresCookies(headers("Cookie", name+"=1")); got != registry.Match(glob, name) {
				t.Errorf("%q ignores %q: %t", glob, name, got)
			}
		}
	}
}
