package mirror_test

import (
	"net/http"
	"reflect"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/mirror"
)

func separate(o *mirror.Options) {
	o.Vary, o.Forward, o.Credentials = []string{"x-tenant", "accept", "User-Agent"}, []string{"x-id"}, mirror.CredentialsSeparate
}

func TestTheNameIsTheRequest(t *testing.T) {
	o := options(separate)
	for _, c := range []struct {
		target string
		sent   []string
		name   string
		header http.Header
	}{
		{"/", nil, "#", http.Header{}},
		{"/@s%2fp/?b=1&a", []string{"X-Id", "1", "X-Other", "2"}, "@s%2fp/?b=1&a#", http.Header{}},
		{"/a/", []string{"Accept", "text/html"}, "a/#Accept=text%2Fhtml", http.Header{"Accept": {"text/html"}}},
		{"/a", []string{"X-Tenant", "1", "Accept", "a", "X-Tenant", "2"}, "a#Accept=a&X-Tenant=1,%202", http.Header{"Accept": {"a"}, "X-Tenant": {"1, 2"}}},
		{"/a", []string{"Accept", "a&X-Tenant=1&@=#+"}, "a#Accept=a%26X-Tenant=1%26%40=%23+", http.Header{"Accept": {"a&X-Tenant=1&@=#+"}}},
	} {
		name := string(o.AppendName(nil, c.target, headers(c.sent...)))
		got, err := o.ParseName(name)
		isSame := got.Target == c.target && reflect.DeepEqual(got.Header.Header(), c.header) && !got.Private && !got.Head
		if name != c.name || err != nil || !isSame || mirror.IsPrivate(name) {
			t.Errorf("%s %q has the name %q, which means %+v, %v; want %q", c.target, c.sent, name, got, err, c.name)
		}
	}
}

func TestANameThatNoRequestHasIsRefused(t *testing.T) {
	signature := "@=" + strings.Repeat("0", 32)
	for _, name := range []string{
		"a", "a#Authorization=x", "a#Cookie=x", "a#Host=other", "a#X-Id=1", "a#accept=x", "a#Accept", "a#Accept=%0D%0AHost%3A", "a#Accept=%zz",
		"a#Accept=a&Accept=b", "a#X-Tenant=1&Accept=a", "a#Accept=%61", "a#Accept=a#", "a#Accept=a&", "a#@=0", "a#:headers=0", "a#Accept-Encoding=br", "a#Accept-Encoding=identity&Accept=a",
		"a#" + signature + "&Accept=a",
		"../a#", "%2e%2e/a#", "/other.example/a#", "a b#", "a|b#", strings.Repeat("a", 512) + "#",
	} {
		if r, err := options(separate).ParseName(name); err == nil {
			t.Errorf("%q means %+v", name, r)
		}
	}
	if _, err := options(nil).ParseName("a#" + signature); err == nil {
		t.Error("a private name is accepted without `credentials: separate`")
	}
}

func TestEachCredentialHasANameOfItsOwn(t *testing.T) {
	o, signer := options(separate), mirror.NewSigner([]byte("key"))
	nameOf := func(s *mirror.Signer, sent ...string) string {
		h := headers(sent...)
		return string(s.Append(o.AppendName(nil, "/a", h), o, h))
	}
	seen := map[string]bool{nameOf(mirror.NewSigner([]byte("other")), "Authorization", "ab"): true}
	for _, sent := range [][]string{
		{"Authorization", "ab"}, {"Authorization", "Ab"}, {"Cookie", "ab"}, {"Authorization", "a", "Cookie", "b"},
		{"Authorization", "a", "Authorization", "b"}, {"X-Api-Key", "ab"}, {"Private-Token", "ab"}, {"Authorization", "ab", "Impersonate-User", "a"},
		{"Authorization", "ab", "Accept", "a"},
	} {
		name := nameOf(signer, sent...)
		r, err := o.ParseName(name)
		if seen[name] || name != nameOf(mirror.NewSigner([]byte("key")), sent...) || err != nil || !r.Private || !mirror.IsPrivate(name) || o.First(mirror.RoleCredential, headers(sent...)) == "" {
			t.Errorf("%q has the name %q (taken: %v), which means %+v, %v", sent, name, seen[name], r, err)
		}
		seen[name] = true
	}
	if o.First(mirror.RoleCredential, headers("Accept", "a", "Cookie", "")) != "" {
		t.Error("a request without a credential has one")
	}
}

func TestHashedHeadersGiveANameOfItsOwnThatHidesThem(t *testing.T) {
	o := options(nil)
	nameOf := func(sent string) string {
		h := fieldsOf(sent)
		return string(o.AppendDigest(o.AppendName(nil, "/a", h), h))
	}
	seen := map[string]bool{}
	for _, sent := range []string{"X-A: blue", "X-A: Blue", "X-B: blue", "X-A", "X-A: blue|X-B: red", "X-A: blue|X-A: red", "X-A: red|X-A: blue", "X-A: blue|Accept: a"} {
		name := nameOf(sent)
		if _, err := o.ParseName(name); seen[name] || err != nil || !mirror.HasHeaders(name) || mirror.IsPrivate(name) || strings.Contains(name, "lue") {
			t.Errorf("%q has the name %q (taken: %v), %v", sent, name, seen[name], err)
		}
		seen[name] = true
	}
	if nameOf("X-B: red|User-Agent: a|X-A: blue") != nameOf("X-A: blue|X-B: red") || nameOf("User-Agent: a") != "a#" {
		t.Error("the order of headers, or a harmless one, changes the name")
	}
}

func TestTheNameOfACredentialIsThatOnDisk(t *testing.T) {
	h := fieldsOf("Cookie: b|User-Agent: c|Authorization: a")
	if name := string(mirror.NewSigner([]byte("key")).Append([]byte("a#"), options(separate), h)); name != "a#@=df1e1e37a253fdf5a1d4cf328d83bdd5" {
		t.Error(name)
	}
}

func TestANameNeedsNoAllocation(t *testing.T) {
	testkit.WithoutRace(t)
	o, signer, buf := options(separate), mirror.NewSigner([]byte("key")), make([]byte, 0, 512)
	h := headers("Accept", "text/html", "X-Version", "2", "Authorization", "Bearer a", "X-Api-Key", "k")
	if n := testing.AllocsPerRun(100, func() {
		if mirror.CheckTarget("/a%2fb") == nil && !o.Rule("/a").Pass && o.First(mirror.RoleCredential, h) != "" {
			signer.Append(o.AppendName(buf, "/a%2fb", h), o, h)
			o.AppendDigest(o.AppendName(buf, "/a%2fb", h), h)
		}
	}); n != 0 {
		t.Errorf("%v allocations", n)
	}
}
