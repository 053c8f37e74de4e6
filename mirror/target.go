package mirror

import (
	"errors"
	"strings"

	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
)

var (
	errNoPath     = errors.New("a path that begins with / expected")
	errFragment   = errors.New("a URL without # expected")
	errCharacter  = errors.New("spaces and control characters must be percent-encoded")
	errEscape     = errors.New("a % in the path must be followed by two hexadecimal digits")
	errDotSegment = errors.New("a path without the segments . and .. expected")
)

// CheckTarget returns why a mirror refuses the target of a request, which is the
// path and the query as the client wrote them. It does not allocate.
//
// A dot segment would lead out of the origin's base path, and past rules and
// filters. So it is refused in each spelling that some server resolves: encoded,
// between encoded slashes or backslashes, or with a parameter as in "..;x".
func CheckTarget(target string) error {
	if target == "" || target[0] != '/' {
		return errNoPath
	}
	for i := range len(target) {
		switch c := target[i]; {
		case c == '#':
			return errFragment
		case c <= ' ' || c == 0x7f:
			return errCharacter
		}
	}
	path, _, _ := strings.Cut(target, "?")
	if indexEither(path, '.', '%') < 0 {
		return nil
	}
	dots, other := 0, false // what the current segment has so far
	for path != "" {
		c, encoded, rest := registry.CutOctet(path)
		switch path = rest; {
		case c == '%' && !encoded:
			return errEscape
		case c == '.':
			dots++
		case c != '/' && c != '\\' && c != ';' && c != 0:
			other = true
		case !other && (dots == 1 || dots == 2):
			return errDotSegment
		default:
			dots, other = 0, c == ';' || c == 0
		}
	}
	if !other && (dots == 1 || dots == 2) {
		return errDotSegment
	}
	return nil
}

// WithoutSingleDots returns a target without the segments "./" of its path, which apt sends for a flat
// repository. Rules, filters and the origin then see the same path. It allocates only if there are any.
func WithoutSingleDots(target string) string {
	path, _, _ := strings.Cut(target, "?")
	query := target[len(path):]
	for strings.Contains(path, "/./") {
		path = strings.ReplaceAll(path, "/./", "/")
		target = path + query
	}
	return target
}

// Encoded returns a target as the origin gets it: bytes that no path may have are
// percent-encoded. It allocates only if there are any.
func Encoded(target string) string {
	path, _, _ := strings.Cut(target, "?")
	if encoded := outbound.EncodedPath(path); len(encoded) > len(path) {
		return encoded + target[len(path):]
	}
	return target
}

const hexDigits = "0123456789ABCDEF"

func isUnreserved(c byte) bool {
	return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || c == '-' || c == '.' || c == '_' || c == '~'
}

// AppendEscaped appends text to dst, and percent-encodes each byte that is neither
// unreserved (RFC 3986) nor one of keep.
func AppendEscaped[T string | []byte](dst []byte, text T, keep string) []byte {
	for i := range len(text) {
		if c := text[i]; isUnreserved(c) || strings.IndexByte(keep, c) >= 0 {
			dst = append(dst, c)
		} else {
			dst = append(dst, '%', hexDigits[c>>4], hexDigits[c&15])
		}
	}
	return dst
}

// hidden stands for the value of a secret in what [Shown] returns. No target has a space.
const hidden = "[not shown]"

// Shown returns a name, or a prefix of names, for people and logs. It hides the values of the
// parameters that are named like secrets, and a digest against which one could try passwords.
func Shown(name string) string {
	if strings.HasPrefix(name, hashedURL) {
		return hidden
	}
	if at := commonDigestAt(name); at >= 0 && at < len(name) {
		name = name[:at] + hidden
	}
	path, rest, asks := strings.Cut(name, "?")
	if !asks {
		return name
	}
	query, _, _ := strings.Cut(rest, "#")
	pairs := strings.Split(query, "&")
	for i, pair := range pairs {
		if key, _, _ := strings.Cut(pair, "="); hasSecret(pair) {
			pairs[i] = key + "=" + hidden
		}
	}
	return path + "?" + strings.Join(pairs, "&") + rest[len(query):]
}

// BeforeOpenSecret cuts a prefix of names that ends within a value which [Shown] hides. Whoever
// could search by such prefixes would find the value letter by letter.
func BeforeOpenSecret(prefix string) string {
	if strings.HasPrefix(prefix, hashedURL) {
		return prefix
	}
	if at := commonDigestAt(prefix); at >= 0 {
		return prefix[:at]
	}
	if shown := Shown(prefix); shown == prefix || !strings.HasSuffix(shown, hidden) || strings.Contains(prefix, "#") {
		return prefix
	}
	pair := max(strings.IndexByte(prefix, '?'), strings.LastIndexByte(prefix, '&'))
	return prefix[:pair+strings.IndexByte(prefix[pair:], '=')+1]
}
