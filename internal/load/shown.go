package load

import (
	"cmp"
	"regexp"
	"strconv"
	"strings"

	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/internal/model/traffic"
)

// ShownURL returns a URL without its login, the values in its query, and the parts
// of its path that look like tokens.
func ShownURL(address string) string {
	address, _, _ = strings.Cut(textfile.WithoutLogin(address), "#")
	address, query, asks := strings.Cut(address, "?")
	_, rest, _ := strings.Cut(address, "://")
	if _, path, found := strings.Cut(cmp.Or(rest, address), "/"); found {
		address = strings.TrimSuffix(address, "/"+path) + (&traffic.Request{Name: withoutPathValues(path), URL: true}).Shown()
	}
	if !asks {
		return address
	}
	pairs := strings.Split(query, "&")
	for i, pair := range pairs {
		if !strings.HasSuffix(pair, "="+Placeholder) {
			pairs[i] = strings.TrimPrefix((&traffic.Request{Name: "?" + pair}).Shown(), "/?")
		}
	}
	return address + "?" + strings.Join(pairs, "&")
}

var (
	pathValue = regexp.MustCompile(`(?i)(=|%3D)[^/?{][^/?]*|(%3F)[^?]+`)
	webToken  = regexp.MustCompile(`eyJ[\w-]+(\.[\w-]*){2,}`)
)

// withoutPathValues hides a JWT, and what a path has in the manner of a query.
func withoutPathValues(target string) string {
	path, _, _ := strings.Cut(target, "?")
	return pathValue.ReplaceAllString(webToken.ReplaceAllString(path, "***"), "$1$2***") + target[len(path):]
}

// An example is a request that failed.
type example struct {
	text string // a name, or the target of a request in a file
	line int    // in that file
}

// String shows little of a target. Its line tells the owner of the file the rest.
func (e example) String() string {
	if e.line == 0 {
		return e.text
	}
	private := traffic.Request{Name: withoutPathValues(e.text[1:]), URL: true, Outcome: traffic.Error}
	return "line " + strconv.Itoa(e.line) + ": " + private.Shown()
}
