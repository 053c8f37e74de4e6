package outbound

import (
	"net/http"
	"net/textproto"
	"slices"
	"strings"

	"golang.org/x/net/http/httpguts"
)

// appendHeader appends the lines that [http.Header.Write] would write, with less work. They are sorted
// by name, invalid names are left out, and no value can begin a further line.
func appendHeader(dst []byte, h http.Header, except ...string) []byte {
	names := make([]string, 0, 32) // on the stack
	for name := range h {
		if httpguts.ValidHeaderFieldName(name) && !slices.Contains(except, name) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	for _, name := range names {
		for _, value := range h[name] {
			dst = appendLine(dst, name, oneLine(value))
		}
	}
	return dst
}

func oneLine(value string) string {
	if strings.IndexByte(value, '\r') >= 0 || strings.IndexByte(value, '\n') >= 0 {
		value = strings.NewReplacer("\r", " ", "\n", " ").Replace(value)
	}
	return textproto.TrimString(value)
}

// appendFields appends the lines of valid fields.
func appendFields(dst []byte, fields []Field) []byte {
	for _, f := range fields {
		dst = appendLine(dst, f.Name, f.Value)
	}
	return dst
}

func appendLine(dst []byte, name, value string) []byte {
	dst = append(append(dst, name...), ": "...)
	return append(append(dst, value...), crlf...)
}
