package mirror

import (
	"bytes"
	"compress/gzip"
	"io"
	"strings"
)

const replacerPiece = 32 << 10

// A replacer is a body whose links lead to the mirror.
type replacer struct {
	from    io.Reader
	packed  bool   // from is still to be unpacked
	links   []Link // in each spelling, with the whole replacement as Path
	longest int
	binary  bool // the body is no text, whatever its type says

	in     []byte // was read, and may begin with a part of a link
	out    bytes.Buffer
	to     io.Writer // out, or packer
	packer *gzip.Writer
	err    error
}

// ReplaceLinks returns a body in which each URL below one of links begins with base instead. It
// holds a fixed amount of memory. If the body is packed with gzip, so is the result.
func ReplaceLinks(body io.Reader, packed bool, links []Link, base string) io.Reader {
	r := &replacer{from: body, packed: packed}
	for _, l := range links {
		for _, slash := range []string{"/", `\/`} { // JSON may escape it
			old := strings.ReplaceAll(l.URL, "/", slash)
			r.links = append(r.links, Link{old, strings.ReplaceAll(base+l.Path, "/", slash)})
			r.longest = max(r.longest, len(old))
		}
	}
	r.in, r.to = make([]byte, 0, replacerPiece+r.longest), &r.out
	return r
}

func (r *replacer) Read(p []byte) (int, error) {
	if r.packed {
		r.packed = false
		r.from, r.err = gzip.NewReader(r.from)
		r.packer, _ = gzip.NewWriterLevel(&r.out, gzip.BestSpeed) // the level is valid
		r.to = r.packer
	}
	for r.out.Len() == 0 && r.err == nil {
		r.advance()
	}
	if r.out.Len() == 0 {
		return 0, r.err
	}
	return r.out.Read(p)
}

// advance reads a piece. It holds back the end, where a link or the byte after it may be cut.
func (r *replacer) advance() {
	var n int
	n, r.err = r.from.Read(r.in[len(r.in):cap(r.in)])
	r.in = r.in[:len(r.in)+n]
	r.binary = r.binary || bytes.IndexByte(r.in, 0) >= 0
	end := max(len(r.in)-r.longest, 0)
	if r.err == io.EOF {
		end = len(r.in)
	}
	done := 0
	for at := 0; !r.binary; at++ {
		ahead := bytes.Index(r.in[at:], []byte("http"))
		if at += ahead; ahead < 0 || at >= end {
			break
		}
		if link, _, ok := CutLink(r.in[at:], r.links); ok {
			r.write(r.in[done:at])
			r.write([]byte(link.Path))
			done = at + len(link.URL)
			at = done - 1
		}
	}
	end = max(end, done)
	r.write(r.in[done:end])
	r.in = r.in[:copy(r.in, r.in[end:])]
	if r.err == io.EOF && r.packer != nil {
		_ = r.packer.Close() // see write
	}
}

func (r *replacer) write(b []byte) { _, _ = r.to.Write(b) } // writing to memory does not fail

// CutLink returns the first of links with which a text begins, and what follows it. A longer host or
// segment is another one. It decides for bodies and headers alike.
func CutLink[T string | []byte](text T, links []Link) (found Link, rest T, ok bool) {
	for _, l := range links {
		if len(text) < len(l.URL) || string(text[:len(l.URL)]) != l.URL {
			continue
		}
		if rest = text[len(l.URL):]; len(rest) == 0 || strings.IndexByte("/\\?#\"'<> \t\r\n", rest[0]) >= 0 {
			return l, rest, true
		}
	}
	return Link{}, text, false
}

// IsPath reports whether a reference begins at the root of the present host. Browsers read a host
// after two slashes, take a backslash for a slash, and skip tabs.
func IsPath(ref string) bool {
	return ref == "/" || len(ref) > 1 && ref[0] == '/' && strings.IndexByte("/\\\t", ref[1]) < 0
}
