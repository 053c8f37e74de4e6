package server

import (
	"bytes"
	"compress/gzip"
	"hash/maphash"
	"io"
	"strconv"
	"strings"

	"github.com/edgecache/edgecache/internal/mirror"
)

// maxCloneRequest bounds the unpacked bytes that are read of a request.
const maxCloneRequest = 1 << 20

// readsGit reports whether the request asks for the references or the objects of a repository.
func (c *conn) readsGit() bool { return strings.HasSuffix(c.request.target, "git-upload-pack") }

// cloneDigest returns [traffic.Details.Clone] for a request of git.
func (c *conn) cloneDigest() uint64 {
	body := c.content
	if unpacked, err := gzip.NewReader(bytes.NewReader(body)); err == nil {
		body, _ = io.ReadAll(io.LimitReader(unpacked, maxCloneRequest)) // a part of it serves as well
	}
	const lengthDigits = 4 // begin each line, and count themselves
	seed, sum, wants := c.server.headers.seed, uint64(0), false
	for len(body) >= lengthDigits {
		length, _ := strconv.ParseUint(asString(body[:lengthDigits]), 16, 16) // 0 if it is invalid
		end := min(max(int(length), lengthDigits), len(body))
		switch line := body[lengthDigits:end]; {
		case bytes.HasPrefix(line, []byte("have ")):
			return 0
		case bytes.HasPrefix(line, []byte("want ")):
			wants = true
		default:
			sum += maphash.Bytes(seed, line)
		}
		body = body[end:]
	}
	if !wants {
		return 0
	}
	for _, f := range c.request.fields {
		if role := c.setup.RoleOf(f); f.IsHeader() && role != mirror.RoleHarmless && role != mirror.RoleHandled {
			sum += maphash.Comparable(seed, f)
		}
	}
	return sum
}
