package stranger

import (
	"net/http"
	"regexp"
	"strings"
	"testing"
)

func TestWhatRobotsTxtAllows(t *testing.T) {
	for _, c := range []struct{ text, allowed, disallowed string }{
		{"", "/ /a", ""},
		{"<html><body>Disallow: /</body>", "/a", ""},
		{"\ufeffUser-Agent: *\rDisallow: /vote/ # acts\r\nAllow: /vote/results", "/vote /vote/results", "/vote/up /%76ote/up"},
		{"user-agent: *\ndisallow: /\nallow: /$\nallow: /*.css$", "/ /a/b.css", "/admin/ /b.css?v=1"},
		{"user-agent: *\ndisallow: /*?do=\ndisallow: /a*z", "/page /b/az", "/page?do=delete /abz"},
		{"disallow: /a\nuser-agent: *\ncrawl-delay: soon\ndisallow: /büro\ndisallow: /\xff", "/a", "/b%C3%BCro /%FF"},
		{"user-agent: *\ndisallow: /\n\nuser-agent: EdgeCache\ndisallow:", "/a", ""},
		{"user-agent: edge\ndisallow:\nuser-agent: *\ndisallow: /a", "/b", "/a"},
		{"user-agent: other\nuser-agent: edgecache/1\ndisallow: /a\nuser-agent: edgecache\ndisallow: /b", "/c", "/a /b"},
		{"user-agent: edgecache\nsitemap: /s\nuser-agent: other\ndisallow: /a\nuser-agent: *\ndisallow: /b", "/b", "/a"},
		{"user-agent: *\ndisallow: /\nuser-agent: edgecache", "/a", ""},
		{"user-agent: *\nallow: /\ndisallow: /*", "/robots.txt", "/ /a"},
		{"user-agent: *\nallow: /*.gif$\nallow: /*?p=\ndisallow: /members/", "/a.gif /a?p=1", "/members/a.gif /members/a?p=1"},
		{"user-agent: *\nallow: /shop/\ndisallow: /shop/*\ndisallow: /*?\nallow: /news", "/news?p=1 /what%3F", "/shop/buy /a?p=1"},
		{"user-agent: *\ndisallow: /a\nallow: /a\nallow: /b\ndisallow: /%62", "/a /b", ""},
		{"user-agent: *\ndisallow: /a%2A\ndisallow: /b%24\ndisallow: /c$d", "/ab /b /c", "/a* /a%2a /b$1 /c$d"},
		{"user-agent: *\ndisallow: /\nallow: /open/\nallow: /*?a=1$", "/open/a /b?a=1", "/open%2Fa /b?a%3D1"},
		{"user-agent: *\ndisallow: /go?to=http://a\ndisallow: /*back=%2F", "/go", "/go?to=http%3A%2F%2Fa /b?back=/ /b?back=%2f"},
	} {
		rules := LinksOfGuide("/robots.txt", http.StatusOK, nil, []byte(c.text)).robots
		for want, targets := range map[bool]string{true: c.allowed, false: c.disallowed} {
			for target := range strings.FieldsSeq(targets) {
				if rules.allows(target) != want {
					t.Errorf("%q allows %s: %t", c.text, target, !want)
				}
			}
		}
	}
}

// The reference is a regular expression, for texts in which no byte has two spellings.
func FuzzRobotsRuleMatchesLikeARegularExpression(f *testing.F) {
	f.Add("/a*b*$", "/abab")
	f.Add("/*ab$", "/aabab")
	f.Add("*?a=$*", "/b?a=$")
	f.Add("/a**", "/")
	isPlain := regexp.MustCompile(`^[!-$&-~]{1,200}$`)
	f.Fuzz(func(t *testing.T, written, target string) {
		got := newRobotsRule(written, true).matches(target)
		if !isPlain.MatchString(written) || !isPlain.MatchString(target) {
			return
		}
		pattern, hasEnd := strings.CutSuffix(written, "$")
		expression := "^" + strings.ReplaceAll(regexp.QuoteMeta(pattern), `\*`, ".*")
		if hasEnd {
			expression += "$"
		}
		if want := regexp.MustCompile(expression).MatchString(target); got != want {
			t.Errorf("%q matches %q: %t", written, target, got)
		}
	})
}
