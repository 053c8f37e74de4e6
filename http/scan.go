package http

import (
	"bytes"
	"strings"
)

// A headerSet says which of some headers a request may have. Most requests have
// none of them. One pass over the raw headers is faster than looking up each.
type headerSet uint8

const (
	seenAuthorization headerSet = 1 << iota
	seenCacheControl
	seenIfNoneMatch
	seenContentLength
	seenTransferEncoding
	seenConnection
)

// scanHeaders looks at the beginning of each header line. For the first three
// headers it is not exact: another header may begin with the same letters. For
// the others it is exact.
func scanHeaders(raw []byte) (seen headerSet) {
	for len(raw) > 2 {
		switch second := raw[1] | 0x20; raw[0] | 0x20 {
		case 'a':
			if second == 'u' {
				seen |= seenAuthorization
			}
		case 'c':
			if second == 'a' {
				seen |= seenCacheControl
			} else if named(raw, "content-length") {
				seen |= seenContentLength
			} else if named(raw, "connection") {
				seen |= seenConnection
			}
		case 'i':
			seen |= seenIfNoneMatch
		case 't':
			if named(raw, "transfer-encoding") {
				seen |= seenTransferEncoding
			}
		}
		end := bytes.IndexByte(raw, '\n')
		if end < 0 {
			break
		}
		raw = raw[end+1:]
	}
	return seen
}

func named(line []byte, name string) bool {
	return len(line) > len(name) && line[len(name)] == ':' && strings.EqualFold(asString(line[:len(name)]), name)
}
