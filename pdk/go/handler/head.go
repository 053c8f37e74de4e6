package handler

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"unsafe"
)

// Inherited is the key in a request's Header that stands for the client's headers which
// the handler was not shown. It has no values. Delete it to send none of those headers.
//
// An [http.Transport] takes only valid names. This one is not canonical, so no client's header has its key.
const Inherited = "edgecache-inherited"

func headersOf(handle int64) http.Header {
	lines, _ := read(func(buffer []byte) int { return hostHeaders(handle, buffer) })
	header := http.Header{}
	for line := range strings.Lines(lines) {
		name, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), ": ")
		header.Add(name, value)
	}
	return header
}

// canonical returns a copy with canonical names, and without [Inherited].
func canonical(header http.Header) http.Header {
	copied := make(http.Header, len(header))
	for _, name := range slices.Sorted(maps.Keys(header)) {
		if name != Inherited {
			key := http.CanonicalHeaderKey(name)
			copied[key] = append(copied[key], header[name]...)
		}
	}
	return copied
}

// edits returns how a header differs from the shown one. A name without values was removed.
func edits(shown, header http.Header) http.Header {
	edited := maps.Clone(header)
	for name, values := range shown {
		if slices.EqualFunc(header[name], values, isSameString) {
			delete(edited, name)
		} else {
			edited[name] = header[name]
		}
	}
	return edited
}

// isSameString is false for an equal text that the handler has made itself. The host must learn of that
// one, or a client could keep it out of the cache key by sending it too.
func isSameString(a, b string) bool {
	return a == b && (a == "" || unsafe.StringData(a) == unsafe.StringData(b))
}

// A head is the text for http_send or http_respond.
type head struct {
	first      string
	directives string // lines that begin with a colon
	inherits   bool
	drops      bool // a name without values removes a header of the client
	header     http.Header
	passed     *body // nil: the body comes from the module
}

// text refuses what would become a further line, because the host would obey that line.
func (h head) text() (string, error) {
	if strings.ContainsAny(h.first, "\r\n") {
		return "", fmt.Errorf("%q has a line break", h.first)
	}
	var controls, fields strings.Builder
	if h.inherits {
		fmt.Fprintf(&controls, ":headers: %d\n", clientHandle)
	}
	if h.passed != nil {
		fmt.Fprintf(&controls, ":body: %d\n", h.passed.handle)
	}
	for _, name := range slices.Sorted(maps.Keys(h.header)) {
		if name == "" || strings.ContainsAny(name, ": \r\n") {
			return "", fmt.Errorf("%q is not the name of a header", name)
		}
		if h.drops && len(h.header[name]) == 0 {
			controls.WriteString(":drop: " + name + "\n")
		}
		for _, value := range h.header[name] {
			if strings.ContainsAny(value, "\r\n") {
				return "", fmt.Errorf("the header %s has a line break", name)
			}
			fields.WriteString(name + ": " + value + "\n")
		}
	}
	return h.first + "\n" + h.directives + controls.String() + fields.String(), nil
}
