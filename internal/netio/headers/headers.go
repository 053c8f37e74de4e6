// Package headers reads and writes the headers of HTTP that the data port, mirrors and
// the clients of registries have in common. It has the one parser of Cache-Control,
// writes Cache-Status, and finds out whether a client takes gzip and whether a web page
// sent a request.
package headers

import (
	"bytes"
	"strconv"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// AcceptsGzip reports whether the value of Accept-Encoding contains gzip.
func AcceptsGzip(accept []byte) bool {
	for coding := range bytes.SplitSeq(accept, []byte(",")) {
		name, weight, _ := bytes.Cut(coding, []byte(";"))
		if !bytes.EqualFold(bytes.TrimSpace(name), []byte("gzip")) {
			continue
		}
		_, value, weighted := bytes.Cut(weight, []byte("q="))
		if !weighted {
			return true
		}
		q, err := strconv.ParseFloat(string(bytes.TrimSpace(value)), 64)
		return err == nil && q > 0
	}
	return false
}

// HandlerStatus begins the member of Cache-Status that says what has become of a handler.
const HandlerStatus = "edgecache-handler; "

// AppendCacheStatus appends the value of the header Cache-Status (RFC 9211).
func AppendCacheStatus(dst []byte, a *registry.Answer) []byte {
	if a.Hit {
		dst = append(dst, "edgecache; hit"...)
	} else {
		dst = append(dst, "edgecache; fwd="...)
		dst = append(dst, a.Fwd.String()...)
		if a.FwdStatus != 0 {
			dst = append(dst, "; fwd-status="...)
			dst = strconv.AppendInt(dst, int64(a.FwdStatus), 10)
		}
		if a.Stored {
			dst = append(dst, "; stored"...)
		}
		if a.Collapsed {
			dst = append(dst, "; collapsed"...)
		}
	}
	switch {
	case a.Stale: // clients tell a stale answer by its negative TTL, whatever has made it stale
		dst = strconv.AppendInt(append(dst, "; ttl="...), min(floorSeconds(a.TTL), -1), 10)
	case a.Hit:
		dst = strconv.AppendInt(append(dst, "; ttl="...), floorSeconds(a.TTL), 10)
	}
	if a.Details == 0 {
		return dst
	}
	list := a.Details&(a.Details-1) != 0
	dst = append(dst, "; detail="...)
	if list {
		dst = append(dst, '"')
	}
	first := true
	for bit, name := range registry.DetailTokens {
		if a.Details&(1<<bit) == 0 {
			continue
		}
		if !first {
			dst = append(dst, ", "...)
		}
		first = false
		dst = append(dst, name...)
	}
	if list {
		dst = append(dst, '"')
	}
	return dst
}

// floorSeconds rounds down, so that a TTL that has just ended is -1 and not 0.
func floorSeconds(d time.Duration) int64 {
	s := int64(d / time.Second)
	if d < 0 && d%time.Second != 0 {
		s--
	}
	return s
}

// FromPage reports whether a browser sent a request for a web page, by its headers
// Origin and Sec-Fetch-Site. A browser names the origin with each request that may
// change something. Without Sec-Fetch-Site, or with "none", a user has typed the address.
func FromPage(origin, site string) bool { return origin != "" || site != "" && site != "none" }
