package edgecache

import (
	"errors"
	"io"
	"slices"
	"strings"
	"time"
)

// MaxBody is how many bytes one value may have for the [JSON] reader. A whole body may
// have half of the adapter's memory.
const MaxBody = 8 << 20

// A Request is an HTTP request. It is sent only if both the manifest and the
// operator allow its target. The host does not follow redirects. In the value of a
// header, the host replaces "${secret.NAME}" by the secret with this name, if the
// operator has bound the secret to the host in the URL. The adapter never sees the
// secret. The host refuses a request with such a placeholder in its URL or body.
type Request struct {
	head    string // its lines, each with a line feed
	line    int    // the length of the first line
	body    []byte
	timeout time.Duration
	wrong   string
}

// NewRequest returns a request. The caller has to escape path segments and
// parameters in the URL, see [Escape].
func NewRequest(method, url string) *Request {
	r := &Request{head: method + " " + url + "\n", line: len(method) + 1 + len(url)}
	if method == "" || blank(url) || blank(method) {
		r.wrong = "a method and a URL without blanks expected"
	}
	return r
}

// Escape escapes a text, so that it can be a segment of a path or a value in a
// query. Only letters, digits and the characters -._~@ stay as they are.
func Escape(text string) string {
	const hex = "0123456789ABCDEF"
	i := 0
	for i < len(text) && unreserved(text[i]) {
		i++
	}
	if i == len(text) {
		return text
	}
	b := append(make([]byte, 0, 3*len(text)), text[:i]...)
	for ; i < len(text); i++ {
		if c := text[i]; unreserved(c) {
			b = append(b, c)
		} else {
			b = append(b, '%', hex[c>>4], hex[c&15])
		}
	}
	return string(b)
}

func unreserved(c byte) bool {
	return c|0x20-'a' < 26 || c-'0' < 10 || c == '-' || c == '.' || c == '_' || c == '~' || c == '@'
}

// blank reports whether a text contains blanks or control characters.
func blank(text string) bool {
	for i := range len(text) {
		if c := text[i]; c <= ' ' || c == 0x7f {
			return true
		}
	}
	return false
}

// Header adds a header.
func (r *Request) Header(name, value string) *Request {
	if name == "" || blank(name) || strings.Contains(name, ":") || strings.ContainsAny(value, "\r\n\x00") {
		r.wrong = "header " + name + ": no line feeds expected, and no blanks in its name"
	}
	r.head += name + ": " + value + "\n"
	return r
}

// Body sets the body, which may have 1 MiB at most.
func (r *Request) Body(body []byte) *Request {
	r.body = body
	return r
}

// Timeout limits the whole exchange, including the reading of the answer's body,
// as in http.Client. 0 means until the call's deadline.
func (r *Request) Timeout(d time.Duration) *Request {
	r.timeout = d
	return r
}

// Send sends the request. It returns when the head of the answer has arrived,
// whatever its status.
func (r *Request) Send() (*Response, error) {
	line := r.head[:r.line]
	if r.wrong != "" {
		return nil, Failed(ErrInvalid, "%q: %s", line, r.wrong)
	}
	handle := hostSend(r.head, r.body, milliseconds(r.timeout))
	if handle <= 0 {
		code := Code(min(handle, -1))
		if code == errNotFound {
			code = ErrInternal
		}
		return nil, Failed(code, "%s: %v", line, code)
	}
	return &Response{handle: handle, line: line}, nil
}

// A Response is the answer to a request. Close it when it is no longer needed,
// because a call may have only a few open. The host closes those that are still
// open when the call ends.
type Response struct {
	handle int64
	line   string
	reader *JSON // the first reader of the body; nil: there is none
}

// Status returns the answer's status.
func (r *Response) Status() int { return int(hostStatus(r.handle)) }

// Header returns a header of the answer, or "" if it is missing. If there are
// several values, they are joined by line feeds.
func (r *Response) Header(name string) string {
	value, _ := read(func(buffer []byte) int { return hostHeader(r.handle, name, buffer) })
	return value
}

// Headers returns all headers of the answer, one "Name: value" on each line. A host
// before ABI 1.3 returns none.
func (r *Response) Headers() string { return r.Header("") }

// Read reads the next part of the body. It makes a Response an io.Reader.
func (r *Response) Read(buffer []byte) (int, error) {
	if len(buffer) == 0 {
		return 0, nil
	}
	switch n := hostRead(r.handle, buffer); {
	case n > 0:
		return int(n), nil
	case n == 0:
		return 0, io.EOF
	default:
		return 0, Failed(Code(n), "%s: its body: %v", r.line, Code(n))
	}
}

// JSON returns a reader of the body. It can be used until the answer is closed.
func (r *Response) JSON() *JSON { return NewJSON(r) }

// Bytes returns the rest of the body.
func (r *Response) Bytes() ([]byte, error) {
	all := make([]byte, 0, 4<<10)
	for {
		n, err := r.Read(all[len(all):cap(all)])
		switch all = all[:len(all)+n]; {
		case errors.Is(err, io.EOF):
			return all, nil
		case err != nil:
			return nil, err
		case len(all) == cap(all):
			all = slices.Grow(all, len(all))
		}
	}
}

// Text returns the rest of the body.
func (r *Response) Text() (string, error) {
	all, err := r.Bytes()
	return string(all), err
}

// Close closes the answer.
func (r *Response) Close() error {
	if r.handle == 0 {
		return errors.New("closed twice")
	}
	hostClose(r.handle)
	r.handle = 0
	if r.reader != nil {
		r.reader.close()
	}
	return nil
}
