package http

import (
	"strings"
	"testing"
)

func TestURLsSelectTheResponsesOfMirrors(t *testing.T) {
	for body, want := range map[string]string{
		`{"urls": ["/a/*"], "prefixes": ["/b*"], "registry": "m"}`: "prefix a/ in m, prefix b in m",
		`{"urls": ["/a?b=1"]}`:                               "prefix a?b=1# in m, prefix a?b=1# in n",
		`{"urls": ["http://node:8081/"], "registry": "m"}`:   "prefix # in m",
		`{"prefixes": ["/a/", "web"]}`:                       "prefix a/ in m, prefix a/ in n, prefix web",
		`{"prefixes": ["/"]}`:                                "all in m, all in n",
		`{"prefixes": ["/a"], "registry": "consul"}`:         "prefix /a in consul",
		`{"tags": ["t"], "registry": "n"}`:                   "tag t in n",
		`{"services": [{"name": "a#", "registry": "m"}]}`:    "service a# in m",
		`{"services": [{"name": "a"}], "registry": "m"}`:     `urls (--url) expected, like "/a"`,
		`{"urls": ["/a"], "registry": "consul"}`:             `"consul" is no mirror`,
		`{"urls": ["/a", "b"]}`:                              "urls[1]: a path that begins with /",
		`{"urls": ["/a", "/b/%2e%2e/c"], "prefixes": ["/"]}`: "urls[1]: a path without the segments",
	} {
		b := selectorBody{serving: servingAll}
		if err := decodeObject([]byte(body), "", b.fields()); err != nil {
			t.Fatal(err)
		}
		list, err := b.selectors([]string{"consul", "m", "n"}, []string{"m", "n"}, func(string) bool { return false })
		if err == nil && describe(list) != want || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %s, %v; want %s", body, describe(list), err, want)
		}
	}
}
