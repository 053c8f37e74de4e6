package outbound

import (
	"fmt"
	"net/url"
	"strings"
)

// keptInPaths are the bytes besides letters and digits that net/url sends as they are. With any other byte in
// a path, it would decode all escapes, also %2F, and so ask for another resource.
const keptInPaths = "/%-._~!$&'()*+,;=:@[]"

// EncodedPath percent-encodes the bytes that no path may have. It allocates only if there are any.
func EncodedPath(path string) string {
	var encoded []byte
	done := 0
	for i := range len(path) {
		c := path[i]
		if isAlphanumeric := c|0x20 >= 'a' && c|0x20 <= 'z' || c >= '0' && c <= '9'; !isAlphanumeric && strings.IndexByte(keptInPaths, c) < 0 {
			encoded, done = fmt.Appendf(append(encoded, path[done:i]...), "%%%02X", c), i+1
		}
	}
	if encoded == nil {
		return path
	}
	return string(encoded) + path[done:]
}

// KeepEscapes makes a parsed URL keep the escapes of its path when it is sent.
func KeepEscapes(u *url.URL) { u.RawPath = EncodedPath(u.RawPath) }
