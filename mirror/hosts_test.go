package mirror_test

import (
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/mirror"
)

var secondHosts = mirror.ParseHosts([]string{"https://Files.example:443/pkg/", "http://[::1]:9000"})

func TestATargetStandsOnlyForAURLBelowANamedHost(t *testing.T) {
	for target, want := range map[string]string{
		"/_hosts/files.example/pkg/a%2Fb?c=d": "https://Files.example:443/pkg/a%2Fb?c=d",
		"/_hosts/__1_9000//other.example/":    "http://[::1]:9000//other.example/",

		"/_hosts/files.example/pkg2/a": "<nil>", "/_hosts/files.example/": "<nil>", "/_hosts/other.example/pkg/a": "<nil>",
		"/_hosts/__1_90001/a": "<nil>", "/_hosts/__1_9000@other.example/": "<nil>", "/pkg/a": "<nil>",
	} {
		if got := fmt.Sprint(secondHosts.URL(target)); got != want || secondHosts.Serve(target) != (want != "<nil>") {
			t.Errorf("%s stands for %s, want %s", target, got, want)
		}
	}
}

func TestOnlyURLsBelowANamedHostAreItsOwn(t *testing.T) {
	for address, want := range map[string]bool{
		"https://files.example/pkg/a?sig=1": true, "https://files.example/pkg": true, "http://[::1]:9000": true,
		"http://files.example/pkg/a": false, "https://files.example:8443/pkg/a": false, "https://files.example.example/pkg/a": false,
		"https://files.example/pkg2": false, "https://files.example/pkg/%2e%2e/a": false, "https://me@files.example/pkg/a": false,
	} {
		if u, _ := url.Parse(address); secondHosts.Have(u) != want {
			t.Errorf("%s: %v, want %v", address, !want, want)
		}
	}
}

func TestMistakesInHostsSayWhatWouldBeRight(t *testing.T) {
	for text, want := range map[string]string{
		`[""]`:                                  "hosts[0]: a base URL expected",
		`[files.example]`:                       "scheme http:// or https:// expected",
		`["https://*.example"]`:                 "name each host",
		`["https://me:hunter2@a.example"]`:      "gets no credential",
		`["https://a.example?key=hunter2"]`:     "hosts[0]: a base URL without query",
		`[https://a.example, http://a.example]`: "hosts[1]: a.example is there with both",
	} {
		if got := fmt.Sprint(parse(t, "hosts: "+text).Validate()); !strings.Contains(got, want) || strings.Contains(got, "hunter2") {
			t.Errorf("%s: %s, want %q", text, got, want)
		}
	}
}
