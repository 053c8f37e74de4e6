package mirror_test

import (
	"strings"
	"testing"

	"github.com/edgecache/edgecache/mirror"
)

func TestAURLSelectsTheMirrorsThatCanServeIt(t *testing.T) {
	mirrors := map[string]*mirror.Options{
		"site": {Address: "http://app.internal:8000", Listen: ":443", PreserveHost: true, ServerNames: []string{"A.example:8443", "xn--bcher-kva.example"}, Domains: []string{"b.example"}},
		"any":  {Address: "http://10.0.0.5", Listen: ":80", PreserveHost: true},
		"npm":  {Address: "https://packages.example", Listen: ":8081"},
		"api":  {Address: "http://10.0.0.6", Listen: ":8082", ServerNames: []string{"api.example"}},
	}
	for _, row := range [][3]string{
		{"site npm api", "http://a.example/about", "site:a.example"},
		{"site npm api", "HTTPS://user@B.Example.:1234?q", "site:b.example"},
		{"site npm api", "http://bücher.example/", "site:xn--bcher-kva.example"},
		{"site npm api", "http://a.example:8081/left-pad", "site:a.example npm"},
		{"site npm api", "http://app.internal/about", "site"},
		{"site npm api", "https://packages.example/left-pad", "npm"},
		{"site npm api", "http://api.example/", "api"},
		{"site npm api", "http://balancer.example/", "npm api"},
		{"site npm api", "http://accepted.example/", "site:accepted.example npm api"},
		{"site any npm", "/about?from=http://a.example/", "site any npm"},
		{"site any npm", "http://127.0.0.1:8081/", "site any npm"},
		{"site any npm", "http://[::1]/", "site any npm"},
		{"site any npm", "http://localhost/", "site any npm"},
		{"any", "http://c.example/", "any:c.example"},
		{"npm", "http://a.example/", "npm"},
		{"site", "http://c.example/", ""},
	} {
		var among []*mirror.Options
		for name := range strings.FieldsSeq(row[0]) {
			mirrors[name].Name = name
			among = append(among, mirrors[name])
		}
		var got []string
		for _, s := range mirror.Serving(among, []string{"accepted.example"}, row[1]) {
			got = append(got, strings.TrimSuffix(s.Key.Registry+":"+s.Host, ":"))
		}
		if strings.Join(got, " ") != row[2] {
			t.Errorf("%s among %s: %q, want %q", row[1], row[0], got, row[2])
		}
	}
}

func TestAResponseHasNoHostIfItsClientMayKnowAnother(t *testing.T) {
	o := mirror.Options{PreserveHost: true}
	for _, row := range [][4]string{
		{"A.example.:8443", "Accept", "*/*", "a.example"},
		{"a.example", "X-Forwarded-Host", "a.example:443", "a.example"},
		{"a.example", "Forwarded", `for=192.0.2.1;host="a.example"`, "a.example"},
		{"cache.internal", "X-Forwarded-Host", "a.example", ""},
		{"cache.internal", "Forwarded", "for=192.0.2.1; Host=a.example", ""},
		{"127.0.0.1:8081", "Accept", "*/*", ""},
	} {
		if got := o.HostOfRequest(mirror.Fields{{Name: "Host", Value: row[0]}, {Name: row[1], Value: row[2]}}); got != row[3] {
			t.Errorf("%q: %q", row, got)
		}
	}
}
