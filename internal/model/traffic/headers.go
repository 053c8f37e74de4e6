package traffic

import (
	"iter"
	"strings"
	"unique"
)

// Headers are the headers of a request that choose among the responses of its URL. They have no credential, and
// are never shown. Clients send few different ones, so they are interned. The zero value says that they are not known.
type Headers struct{ lines unique.Handle[string] }

// AppendHeader appends a header to the lines for [InternHeaders].
func AppendHeader(lines []byte, name, value string) []byte {
	return append(append(append(append(lines, name...), ':'), value...), '\n')
}

// InternHeaders does not keep lines. It allocates only if no request in memory has the same.
func InternHeaders(lines []byte) Headers { return Headers{unique.Make(string(lines))} }

// Known reports whether h is from [InternHeaders].
func (h Headers) Known() bool { return h != Headers{} }

// All yields the names and values of known headers.
func (h Headers) All() iter.Seq2[string, string] {
	return func(yield func(string, string) bool) {
		for line := range strings.Lines(h.lines.Value()) {
			if name, value, _ := strings.Cut(line[:len(line)-1], ":"); !yield(name, value) {
				return
			}
		}
	}
}
