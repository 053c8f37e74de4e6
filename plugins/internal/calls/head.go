package calls

import (
	"fmt"
	"net/http"
	"net/textproto"
	"slices"
	"strings"

	"golang.org/x/net/http/httpguts"
)

// MaxHead bounds the bytes of the head of a request or a response.
const MaxHead = 64 << 10

// SplitHead returns the first line of a head, and the others.
func SplitHead(head string) (first string, lines []string) {
	first, rest, more := strings.Cut(strings.TrimSuffix(head, "\n"), "\n")
	if more {
		lines = strings.Split(rest, "\n")
	}
	return first, lines
}

// RequestLine reads the first line of a request.
func RequestLine(line string) (method, target string, err error) {
	method, target, _ = strings.Cut(line, " ")
	switch {
	case !httpguts.ValidHeaderFieldName(method) || target == "":
		err = fmt.Errorf("%.100q: a method and a URL expected", line)
	case strings.Contains(target, " "):
		err = fmt.Errorf("%.100q: no more than a method and a URL expected; a space in a URL is %%20", line)
	}
	return method, target, err
}

// Field reads the line of a header, and returns its canonical name.
func Field(line string) (name, value string, err error) {
	name, value, ok := strings.Cut(line, ":")
	switch value = strings.Trim(value, " \t"); {
	case !ok || !httpguts.ValidHeaderFieldName(name):
		return "", "", fmt.Errorf("%.100q: a header as in \"Accept: application/json\" expected", line)
	case !httpguts.ValidHeaderFieldValue(value):
		return "", "", fmt.Errorf("header %.100s: a value without line breaks and other control characters expected", name)
	}
	return textproto.CanonicalMIMEHeaderKey(name), value, nil
}

var hostsHeaders = []string{"Host", "Connection", "Content-Length", "Transfer-Encoding", "Upgrade", "Te", "Trailer", "Keep-Alive", "Expect", "Accept-Encoding"}

// IsHosts reports whether only the host may set the header with this canonical name.
func IsHosts(name string) bool {
	return slices.Contains(hostsHeaders, name) || strings.HasPrefix(name, "Proxy-")
}

// Lines returns a line for each value of each header.
func Lines(header http.Header) string {
	names, lines := make([]string, 0, 32), make([]byte, 0, 1<<10) // both stay on the stack
	for name := range header {
		names = append(names, name)
	}
	slices.Sort(names)
	for _, name := range names {
		for _, value := range header[name] {
			lines = append(append(append(append(lines, name...), ": "...), value...), '\n')
		}
	}
	return string(lines)
}
