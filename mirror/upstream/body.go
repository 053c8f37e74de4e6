package upstream

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/bodies"
)

// maxSilence is how long one Read of a body may wait. A server notices only at its
// next write that a client has left, so a silent origin would hold both connections
// for ever. Event streams send signs of life far more often.
const maxSilence = 5 * time.Minute

// A body is that of the origin's response.
type body struct {
	from    io.ReadCloser
	ended   func()
	silence *time.Timer
	err     error
	peeked  []byte // comes before the rest of from

	ofSecondHost bool
	refusesLogin bool
	spendsQuota  bool // see [tellsOfQuota]
}

// TellsOfOutage is for [mirror.Fails].
func (b *body) TellsOfOutage() bool { return b.refusesLogin || b.spendsQuota }

func isOfSecondHost(resp *http.Response) bool {
	b, ok := resp.Body.(*body)
	return ok && b.ofSecondHost
}

func (b *body) Read(p []byte) (n int, err error) {
	if n = copy(p, b.peeked); n > 0 {
		if b.peeked = b.peeked[n:]; len(b.peeked) == 0 {
			b.peeked = nil // or a long download would keep these bytes in memory
		}
		return n, nil
	}
	if b.err != nil {
		return 0, b.err
	}
	if b.silence == nil {
		b.silence = time.AfterFunc(maxSilence, func() { b.Close() })
	} else {
		b.silence.Reset(maxSilence)
	}
	n, b.err = b.from.Read(p)
	b.silence.Stop()
	if b.err != nil && b.err != io.EOF {
		b.err = withoutSecrets(b.err)
	}
	return n, b.err
}

// peek returns the next n bytes, or all that are left. The body still has them.
func (b *body) peek(n int64) ([]byte, error) {
	if from, ok := b.from.(outbound.Filler); ok && n < outbound.MostAhead { // chunks that were read could only go on as a download
		if start, ok := from.PeekChunks(n, gathering); ok {
			return start, nil
		}
	}
	start, err := io.ReadAll(io.LimitReader(b, n))
	b.peeked = slices.Concat(start, b.peeked)
	return start, err
}

func (b *body) canFill() bool {
	_, can := b.from.(outbound.Filler)
	return can || b.from == http.NoBody
}

// fill reads all of the body into a document of its length, and closes it. If that fails or takes
// too long, it returns false, and the body is read from its start again.
func (b *body) fill(document []byte, timeout time.Duration) (whole bool) {
	n := copy(document, b.peeked)
	if from, ok := b.from.(outbound.Filler); ok {
		n += from.Fill(document[n:], timeout)
	}
	if n < len(document) {
		b.peeked = bytes.Clone(document[:n])
		return false
	}
	b.Close()
	return true
}

// chunks is like fill for a body of unknown length, which may have at most so many bytes.
func (b *body) chunks(most int64, timeout time.Duration) (document []byte, whole bool) {
	if from, ok := b.from.(outbound.Filler); ok && b.err == nil {
		document, whole = from.Chunks(most, timeout)
	} else if whole = b.err == io.EOF && int64(len(b.peeked)) <= most; whole { // a peek has reached the end
		document = append(make([]byte, 0, len(b.peeked)), b.peeked...)
	}
	if whole {
		b.Close()
	}
	return document, whole
}

func (b *body) Close() error {
	b.ended()
	return b.from.Close()
}

// endsWithConnection reports whether nothing but the end of the connection marks the end
// of a body. An origin that dies then looks like one that has finished.
func endsWithConnection(resp *http.Response) bool {
	return resp.ProtoMajor == 1 && resp.ContentLength < 0 && len(resp.TransferEncoding) == 0
}

var errCut = errors.New("the body ends in the middle")

func isJSON(h http.Header) bool { return h["Content-Encoding"] == nil && isTypedJSON(h) }

func isTypedJSON(h http.Header) bool {
	return mirror.MediaType(h) == "application/json" || strings.HasSuffix(mirror.MediaType(h), "+json")
}

// beginsWithValues reports whether a body begins with so many whole values of JSON.
func beginsWithValues(body io.Reader, packed bool, count int) bool {
	if packed {
		plain, err := gzip.NewReader(body)
		if err != nil {
			return false
		}
		body = io.LimitReader(plain, bodies.Short)
	}
	values := json.NewDecoder(body)
	for range count {
		if values.Decode(new(json.RawMessage)) != nil {
			return false
		}
	}
	return true
}

// provesWhole returns nil if a body of gzip or JSON shows by itself that it is whole, [errCut] if
// it shows the opposite, and otherwise [bodies.ErrUnproven].
func provesWhole(body io.Reader, packed bool) error {
	prove := isOneJSON
	if packed {
		prove = mirror.Unpacks
	}
	switch whole, err := prove(body); {
	case err != nil:
		return errCut
	case !whole:
		return bodies.ErrUnproven
	}
	return nil
}

// isOneJSON reports whether a body is one value of JSON, and fails if it is the beginning of one.
func isOneJSON(body io.Reader) (bool, error) {
	values := json.NewDecoder(body)
	err := values.Decode(new(json.RawMessage))
	if err == io.EOF || err == io.ErrUnexpectedEOF {
		return false, err
	}
	return err == nil && values.Decode(new(json.RawMessage)) == io.EOF, nil
}

// peek returns the unpacked body of a response if that has at most so many bytes. The response keeps its body.
func peek(resp *http.Response, most int64) (plain []byte, whole bool) {
	if resp.ContentLength > most {
		return nil, false
	}
	return peekStart(resp, most)
}

// peekStart is like [peek], but returns the beginning of a longer body.
func peekStart(resp *http.Response, most int64) (plain []byte, whole bool) {
	packed := mirror.IsGzip(resp.Header)
	if resp.StatusCode == http.StatusPartialContent || !packed && resp.Header["Content-Encoding"] != nil {
		return nil, false
	}
	plain, whole = outbound.Arrived(resp.Body)
	var err error
	if b, ok := resp.Body.(*body); ok { // see [Source.accept]
		plain, err = b.peek(most + 1)
		whole = err == nil && int64(len(plain)) <= most
	}
	if packed {
		var z io.Reader
		if z, err = gzip.NewReader(bytes.NewReader(plain)); err != nil {
			return nil, false
		}
		plain, err = io.ReadAll(io.LimitReader(z, most+1))
	}
	return plain[:min(int64(len(plain)), most)], whole && err == nil && int64(len(plain)) <= most
}
