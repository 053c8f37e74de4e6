package mirror

import (
	"bytes"
	"compress/gzip"
	"io"
	"strings"

	"github.com/edgecache/edgecache/internal/base/gunzip"
)

const (
	replacerPiece = 32 << 10
	lookBehind    = 64 // how many bytes a finder sees before its range
)

// A finder returns the first part of a text that begins in a range and is to be replaced. If there is none, length is 0.
type finder func(text []byte, from, end int) (at, length int, with string)

// A replacer is a body whose links lead to the mirror. The body may be a stream that pauses at any byte, so the
// replacer holds back only what may be the beginning of a link.
type replacer struct {
	from    io.Reader
	find    finder
	longest int // how many bytes find sees after its range
	// unfinished returns where find would need further bytes, from an offset on, or else the length of the text.
	unfinished func(text []byte, from int) int
	binary     bool // the body is no text, whatever its type says
	changed    bool // something was replaced
	signed     bool // the body has a signature of itself

	in     []byte // was read, and may begin with a part of a link
	sent   int    // so many bytes at the start of in are only there to be looked back at
	out    bytes.Buffer
	to     io.Writer    // out, or packer
	packer *gzip.Writer // nil: the body is plain
	err    error
}

// ReplaceLinks returns a body in which each URL below one of links begins with base instead. It
// holds a fixed amount of memory. If the body is packed with gzip, so is the result.
func ReplaceLinks(body io.Reader, packed bool, links []Link, base string) io.Reader {
	return newReplacer(body, packed, longestReference, eachBase(replacing(links, base)))
}

func newReplacer(body io.Reader, packed bool, longest int, find finder) *replacer {
	r := &replacer{from: body, find: find, longest: longest, unfinished: unfinishedLink}
	r.in, r.to = make([]byte, 0, lookBehind+replacerPiece+longest), &r.out
	if packed {
		r.from = gunzip.NewReader(body)
		r.packer, _ = gzip.NewWriterLevel(&r.out, gzip.BestSpeed) // the level is valid
		r.to = r.packer
	}
	return r
}

func (r *replacer) Read(p []byte) (int, error) {
	for r.out.Len() == 0 && r.err == nil {
		r.advance()
	}
	if r.out.Len() == 0 {
		return 0, r.err
	}
	return r.out.Read(p)
}

// advance reads a piece, and writes all of it that further bytes cannot change.
func (r *replacer) advance() {
	var n int
	n, r.err = r.from.Read(r.in[len(r.in):cap(r.in)])
	r.in = r.in[:len(r.in)+n]
	r.binary = r.binary || bytes.IndexByte(r.in, 0) >= 0
	done := r.sent
	if r.err == io.EOF || r.binary {
		done = r.replace(done, len(r.in))
	} else {
		done = r.replace(done, len(r.in)-r.longest)
		done = r.replace(done, r.unfinished(r.in, done))
	}
	switch {
	case r.packer == nil:
	case r.err == io.EOF:
		_ = r.packer.Close() // see write
	case done > r.sent:
		_ = r.packer.Flush() // see write
	}
	r.sent = min(done, lookBehind)
	r.in = r.in[:copy(r.in, r.in[done-r.sent:])]
}

// replace writes a range of r.in with its links replaced. It returns how far it has come, since a link may end later.
func (r *replacer) replace(done, end int) int {
	for !r.binary && done < end {
		at, length, with := r.find(r.in, done, end)
		if length == 0 {
			break
		}
		r.write(r.in[done:at])
		r.write([]byte(with))
		done, r.changed = at+length, true
	}
	if done < end {
		r.write(r.in[done:end])
	}
	return max(done, end)
}

// unfinishedLink returns where a URL or a reference begins that reaches to the end of a text, or else that end.
func unfinishedLink(text []byte, from int) int {
	const scheme = "http"
	lastWord := from + bytes.LastIndexAny(text[from:], blanks+`"<>`) + 1
	for at := from; at < len(text); at++ {
		start := text[at:min(at+len(scheme), len(text))]
		if at >= lastWord && strings.EqualFold(string(start), scheme[:len(start)]) {
			return at
		}
		if !beginsReference[text[at]] {
			continue
		}
		if ref, ok := referenceAt(text, at); ok && at+len(ref.raw) == len(text) {
			return at
		}
	}
	return len(text)
}

func (r *replacer) write(b []byte) { _, _ = r.to.Write(b) } // writing to memory does not fail

// IsPath reports whether a reference begins at the root of the present host. Browsers read a host
// after two slashes, take a backslash for a slash, and skip tabs.
func IsPath(ref string) bool {
	return ref == "/" || len(ref) > 1 && ref[0] == '/' && strings.IndexByte("/\\\t", ref[1]) < 0
}
