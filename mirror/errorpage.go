package mirror

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"strconv"
	"strings"

	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/registry"
)

// maxErrorPage leaves room for inline styles and a logo. In an outage, each request that fails gets the whole page.
const maxErrorPage registry.Size = 1 << 20

// ReadErrorPage returns the text of the file that ErrorPage names, or nil if it names none. Its error begins with the key.
func (o *Options) ReadErrorPage() ([]byte, error) {
	if o.ErrorPage == "" {
		return nil, nil
	}
	page, err := readErrorPage(o.ErrorPage)
	if err != nil {
		return nil, fmt.Errorf("error_page: %w; an HTML file of at most %s on this machine expected", err, maxErrorPage)
	}
	return page, nil
}

func readErrorPage(path string) ([]byte, error) {
	switch info, err := os.Stat(path); {
	case err != nil: // reading reports it
	case !info.Mode().IsRegular():
		return nil, fmt.Errorf("%s is not a regular file", path)
	case info.Size() > int64(maxErrorPage):
		return nil, fmt.Errorf("%s has %d bytes", path, info.Size())
	}
	page, err := textfile.Read(path)
	if err == nil && len(bytes.TrimSpace(page)) == 0 {
		return nil, fmt.Errorf("%s is empty", path)
	}
	return page, err
}

// PlainErrorPage returns what visitors get for an error of the node if the site has no page of its own.
func PlainErrorPage(status int) []byte {
	return fmt.Appendf(nil, `<!DOCTYPE html>
<html lang="en">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>Temporarily unavailable</title>
<body style="font-family: system-ui, sans-serif; max-width: 36em; margin: 4em auto; padding: 0 1em">
<h1>This page is temporarily unavailable</h1>
<p>Please try again in a few minutes.</p>
<p><small>%d %s</small></p>
</body>
</html>
`, status, http.StatusText(status))
}

// ProxyStatus returns the value of the header Proxy-Status (RFC 9209), which tells operators the
// reason that an error page leaves out.
func ProxyStatus(reason string) string {
	return "edgecache; details=" + strconv.Quote(strings.Map(func(r rune) rune {
		if r < ' ' || r > '~' { // a structured field has no escape for these
			return '?'
		}
		return r
	}, reason))
}
