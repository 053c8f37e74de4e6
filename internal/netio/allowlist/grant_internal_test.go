package allowlist

import (
	"net/url"
	"strings"
	"testing"
)

func TestOriginsOfGrants(t *testing.T) {
	for text, row := range map[string]struct{ covered, not string }{
		"https://a.test":             {"https://a.test https://A.Test.:443/x?y", "http://a.test https://a.test:444 https://b.a.test https://a.test.evil"},
		"http://*.a.test:8761":       {"http://b.a.test:8761 http://c.b.a.test:8761", "http://a.test:8761 http://ba.test:8761 http://b.a.test http://.a.test:8761"},
		"http://[::1]:80":            {"http://[::1] http://[0:0::1]:80", "http://[::2]"},
		"http://10.0.0.1":            {"http://10.0.0.1 http://[::ffff:10.0.0.1]", "http://10.0.0.10 http://167772161"},
		"https://b\u00fccher.test":   {"https://xn--bcher-kva.test https://B\u00dcCHER.test", "https://bucher.test"},
		"http://1\uff12\uff17.0.0.1": {"http://127.0.0.1", "http://128.0.0.1"},
	} {
		g, err := Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		for want, list := range map[bool]string{true: row.covered, false: row.not} {
			for _, at := range strings.Fields(list) {
				u, err := url.Parse(at)
				if err != nil {
					t.Fatal(err)
				}
				if g.covers(u.Scheme, hostOf(u), portOf(u)) != want {
					t.Errorf("%s, %s: want %v", text, at, want)
				}
			}
		}
	}
	for text, want := range map[string]string{
		"": "empty", "a.test": "scheme, host and port", "ftp://a.test": "scheme, host and port", "https://": "scheme, host and port",
		"https://a.test/x": "no more than", "https://u@a.test": "no more than", "https://a.test?x": "no more than", "https://*": "a * stands for",
		"https://a.*.test": "a * stands for", "https://a.test 10.0.0.1": "a network as in", "https://a.test x": "a network as in", "http://a b.test": "a network as in",
		"http://2130706433": "an address in its usual form, which is 127.0.0.1, expected", "http://0x7f.1:80 127.0.0.0/8": "which is 127.0.0.1, expected", "https://010.0.0.1": "which is 8.0.0.1, expected",
	} {
		if _, err := Parse(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %s", text, err, want)
		}
	}
}

func TestAnErrorOfAGrantShowsNoPassword(t *testing.T) {
	for _, text := range []string{"https://reader:hush@a.test", "ftp://reader:hush@a.test", "https://reader:hush@a.test:x"} {
		if _, err := Parse(text); err == nil || strings.Contains(err.Error(), "hush") {
			t.Errorf("%s: got %v, want an error without the password", text, err)
		}
	}
}
