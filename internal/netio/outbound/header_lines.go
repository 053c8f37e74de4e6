package outbound

import (
	"net/http"
	"net/textproto"
	"slices"
	"strings"

	"golang.org/x/net/http/httpguts"

	"github.com/edgecache/edgecache/internal/netio/headers"
)

// appendHeader appends the lines that [http.Header.Write] would write, with less work. They are sorted
// by name, invalid names are left out, and no value can begin a further line. Names that spelled has keep that spelling.
func appendHeader(dst []byte, h http.Header, spelled []headers.Field, except ...string) []byte {
	names := make([]string, 0, 32) // on the stack
	for name := range h {
		if httpguts.ValidHeaderFieldName(name) && !slices.Contains(except, name) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	for _, name := range names {
		f := headers.Field{Name: name, Spelling: headers.SpellingIn(spelled, name)}
		for _, value := range h[name] {
			f.Value = oneLine(value)
			dst = appendFields(dst, f)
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
func appendFields(dst []byte, fields ...headers.Field) []byte {
	for _, f := range fields {
		dst = append(f.AppendName(dst), ": "...)
		dst = append(append(dst, f.Value...), crlf...)
	}
	return dst
}
