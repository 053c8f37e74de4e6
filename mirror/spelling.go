package mirror

import (
	"strings"

	"github.com/edgecache/edgecache/registry"
)

// A name has its target as the client wrote it, because the origin must get that. So a URL may have several
// entries, and an invalidation compares the normal forms of its prefix and their names.

// These are the bytes besides the unreserved ones that a normal form has without percent-encoding.
const (
	decodedInPaths   = "!$&'()*+,;=:@[]"
	decodedInQueries = "!$'()*,:@[]/?"
	neverEncoded     = decodedInPaths + "/? " // for the space, see [Abbreviated]
)

// AppendNormal appends the form that all equal spellings of a name, or of a prefix of names, have in common.
// As for rules, a byte equals its percent-encoding unless it is a delimiter. It allocates only to grow dst.
//
//	b%c3%bcro/%7Ea%28%2f?q=ü%26#Accept=…  →  b%C3%BCro/~a(%2F?q=%C3%BC%26#Accept=…
func AppendNormal(dst []byte, name string) []byte {
	url, _, whole := strings.Cut(name, "#")
	variant, decoded := name[len(url):], decodedInPaths
	for url != "" {
		if c := url[0]; isUnreserved(c) || c == '/' {
			dst, url = append(dst, c), url[1:]
			continue
		}
		octet, encoded, rest := registry.CutOctet(url)
		kept := neverEncoded
		switch {
		case encoded:
			kept = decoded
		case octet == '?':
			decoded = decodedInQueries
		case octet == '%' && !whole && len(url) < len("%00"): // a prefix may end within an escape
			return append(dst, strings.ToUpper(url)...)
		}
		dst, url = AppendEscaped(dst, []byte{octet}, kept), rest
	}
	return append(dst, variant...)
}

// Normal returns what [AppendNormal] appends. It does not allocate for a name that is normal.
func Normal(name string) string {
	if normal := AppendNormal(make([]byte, 0, registry.MaxName), name); string(normal) != name {
		return string(normal)
	}
	return name
}
