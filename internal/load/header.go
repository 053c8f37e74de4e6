package load

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"

	"golang.org/x/net/http/httpguts"

	"github.com/edgecache/edgecache/internal/base/textfile"
)

var errHeader = errors.New("a header like 'Name: value' expected, without control characters")

// AddHeader adds a line like "Name: value" to a header, which may be nil. Its error
// does not quote the line.
func AddHeader(h http.Header, line string) (http.Header, error) {
	name, value, found := strings.Cut(line, ":")
	if !found {
		return h, errHeader
	}
	return addHeader(h, strings.TrimSpace(name), strings.TrimSpace(value))
}

func addHeader(h http.Header, name, value string) (http.Header, error) {
	if !isHeader(name, value) {
		return h, errHeader
	}
	if h == nil {
		h = http.Header{}
	}
	h.Add(name, value)
	return h, nil
}

func isHeader(name, value string) bool {
	return httpguts.ValidHeaderFieldName(name) && httpguts.ValidHeaderFieldValue(value)
}

func validHeader(h http.Header) bool {
	for name, values := range h {
		if !isHeader(name, strings.Join(values, ",")) {
			return false
		}
	}
	return true
}

func isHeaderLine(text string) bool {
	name, value, found := strings.Cut(text, ":")
	return found && httpguts.ValidHeaderFieldName(name) && !strings.HasPrefix(value, "//")
}

// overlay returns the lower header, in which each name of the upper one is replaced.
func overlay(lower, upper http.Header) http.Header {
	h := maps.Clone(lower)
	for name, values := range upper {
		h[http.CanonicalHeaderKey(name)] = values
	}
	return h
}

// headText returns the rest of a request line, and the header. As in curl, a name
// without a value is left out. The length is always that of the body that is sent.
func headText(h http.Header) string {
	var b strings.Builder
	b.WriteString(" HTTP/1.1\r\n")
	for _, name := range slices.Sorted(maps.Keys(h)) {
		for _, value := range h[name] {
			if value != "" && name != "Content-Length" && name != "Transfer-Encoding" {
				b.WriteString(name + ": " + value + "\r\n")
			}
		}
	}
	return b.String()
}

// ReadBody returns the bytes of a file, unchanged.
func ReadBody(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	body, err := io.ReadAll(io.LimitReader(f, textfile.MaxBytes+1))
	if len(body) > textfile.MaxBytes {
		return nil, fmt.Errorf("%s: more than %d MiB", path, textfile.MaxBytes>>20)
	}
	return body, err
}
