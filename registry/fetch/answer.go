package fetch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/netio/headers"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
)

const (
	errorBytes   = 4 << 10 // the most that is read of an error's body
	excerptRunes = 120
)

// ask sends the request to one address and reads the answer.
func (c *Client) ask(ctx context.Context, r *Request, a address) (*Response, error) {
	resp, res, err := c.send(ctx, r, a)
	if res == nil {
		return resp, err
	}
	defer res.Body.Close()
	if resp.Body, err = c.body(res, r.Scan); err != nil {
		return nil, c.failed(fmt.Errorf("%s: body: %w", resp.Address, err))
	}
	if r.Check != nil {
		if err := r.Check(resp); err != nil {
			return nil, c.failed(errUnreached{fmt.Errorf("%s: %w", resp.Address, err)})
		}
	}
	return resp, nil
}

// send sends the request to one address. With status 200 it also returns the
// answer itself, whose body the caller must read and close.
func (c *Client) send(ctx context.Context, r *Request, a address) (*Response, *http.Response, error) {
	req, err := c.request(ctx, r, a)
	if err != nil {
		return nil, nil, c.failed(err)
	}
	sent := time.Now()
	res, err := c.http.Do(req)
	if err != nil {
		return nil, nil, c.failed(unreached(a, err))
	}
	tellDate(ctx, sent, res.Header)
	if r.LongPoll {
		sent = time.Now()
	}
	resp := &Response{
		Status: res.StatusCode, Header: res.Header,
		ETag: res.Header.Get("ETag"), LastModified: res.Header.Get("Last-Modified"),
		MediaType: mediaType(res.Header.Get("Content-Type")),
		Wishes:    freshnessOf(res.Header), Evidence: EvidenceOf(res.Header, sent),
		Address: a.url.String(), URL: res.Request.URL.String(),
	}
	if r.Name == "" { // a partial list lacks names, but those that it has are whole
		resp.Evidence.Partial = false
	}
	if res.StatusCode == http.StatusOK {
		return resp, res, nil
	}
	defer res.Body.Close()
	switch res.StatusCode {
	case http.StatusNotModified:
		if !conditional(req) {
			return nil, nil, c.status(res, errors.New("answer to a request that had no condition"))
		}
		return resp, nil, fmt.Errorf("registry %s: %w", c.options.Registry, &registry.NotModified{Wishes: resp.Wishes})
	case http.StatusNotFound, http.StatusGone:
		if res.Header.Get("Retry-After") != "" && resp.MediaType == "application/problem+json" {
			break // it cannot say now; the face for MCP clients answers so
		}
		drain(res.Body)
		if r.Exists {
			return nil, nil, c.status(res, errUnreached{fmt.Errorf("%s has nothing at %s", resp.Address, excerpt([]byte(req.URL.EscapedPath())))})
		}
		return resp, nil, fmt.Errorf("registry %s: HTTP status %d: %w", c.options.Registry, res.StatusCode, registry.ErrNotFound)
	}
	body := drain(res.Body)
	said := c.reason(withoutSecrets(body, r, req, a))
	err = fmt.Errorf("%s: %s", resp.Address, said)
	if isTooOld(resp, body) {
		err = errTooOld{err}
	}
	if c.options.Final != nil && c.options.Final(res.StatusCode, said) {
		err = errFinal{err}
	}
	return nil, nil, c.status(res, err)
}

// attest tells the caller of the adapter if an answer came from a cache in
// between, so that no adapter can forget it.
func attest(ctx context.Context, resp *Response) {
	if resp != nil && resp.Evidence.Relayed {
		registry.Attest(ctx, resp.Evidence)
	}
}

// reason returns what the body of an error says, as one line.
func (c *Client) reason(body []byte) string {
	if c.options.Explain != nil {
		if said := c.options.Explain(body); said != "" {
			return said
		}
	}
	return cmp.Or(excerpt(body), "no explanation")
}

// body reads the whole body, decompressed. With scan, it hands the body to that instead.
func (c *Client) body(res *http.Response, scan func(io.Reader)) ([]byte, error) {
	limit := c.options.MaxBytes
	if enc := res.Header.Get("Content-Encoding"); enc != "" && enc != "identity" {
		return nil, fmt.Errorf("content encoding %q: only gzip was asked for", excerpt([]byte(enc)))
	}
	if res.ContentLength > limit {
		return nil, tooLarge(limit)
	}
	if scan != nil {
		body := &cappedBody{from: res.Body, limit: limit}
		scan(body)
		return nil, body.failure
	}
	if data, ok := outbound.Arrived(res.Body); ok {
		return data, nil
	}
	return readAll(res.Body, limit)
}

// A cappedBody fails after limit bytes.
type cappedBody struct {
	from        io.Reader
	size, limit int64
	failure     error // nil after a normal end
}

func (b *cappedBody) Read(p []byte) (int, error) {
	if b.failure != nil {
		return 0, b.failure
	}
	n, err := b.from.Read(p)
	b.size += int64(n)
	switch {
	case b.size > b.limit:
		b.failure = tooLarge(b.limit)
	case err != nil && err != io.EOF:
		b.failure = errUnreached{fmt.Errorf("after %d bytes: %w", b.size, err)}
	}
	return n, cmp.Or(b.failure, err)
}

func tooLarge(limit int64) error {
	return fault.Mark(fault.TooLarge, fmt.Errorf("larger than the cap of %s", registry.Size(limit)))
}

// pieces is a pool of buffers for bodies. A body is read into them first, so
// that one that turns out to be too large leaves no garbage.
var pieces = sync.Pool{New: func() any { return new(piece) }}

type piece [64 << 10]byte

// readAll reads a body of at most limit bytes.
func readAll(body io.Reader, limit int64) ([]byte, error) {
	body = &cappedBody{from: body, limit: limit}
	var read []*piece
	defer func() {
		for _, p := range read {
			pieces.Put(p)
		}
	}()
	size := 0
	for {
		p := pieces.Get().(*piece)
		read = append(read, p)
		n, err := readFull(body, p[:])
		size += n
		switch {
		case err == io.EOF:
			data := make([]byte, 0, size)
			for _, p := range read {
				data = append(data, p[:min(len(p), size-len(data))]...)
			}
			return data, nil
		case err != nil:
			return nil, err
		}
	}
}

// readFull fills p unless an error or the end comes first. Unlike io.ReadFull,
// it distinguishes the normal end of a body from one that was cut short.
func readFull(r io.Reader, p []byte) (n int, err error) {
	for n < len(p) && err == nil {
		var m int
		m, err = r.Read(p[n:])
		n += m
	}
	return n, err
}

func conditional(req *http.Request) bool {
	return req.Header.Get("If-None-Match") != "" || req.Header.Get("If-Modified-Since") != ""
}

// drain reads the beginning of a body. If that is the whole body, the
// connection can be used again.
func drain(body io.Reader) []byte {
	data, _ := io.ReadAll(io.LimitReader(body, errorBytes)) // this is only an excerpt, so an error does not matter
	return data
}

// failed wraps an error that came before a status.
func (c *Client) failed(err error) error {
	var timeout interface{ Timeout() bool }
	return &registry.UpstreamError{
		Registry: c.options.Registry,
		Timeout:  errors.Is(err, context.DeadlineExceeded) || errors.As(err, &timeout) && timeout.Timeout(),
		Err:      err,
	}
}

func (c *Client) status(res *http.Response, err error) error {
	return &registry.UpstreamError{
		Registry: c.options.Registry, Status: headers.Status(res),
		RetryAfter: headers.Pause(res.Header, time.Now()), Err: err,
	}
}

// errUnreached marks errors in which the registry gave no answer, or only a
// part of one.
type errUnreached struct{ error }

func (e errUnreached) Unwrap() error { return e.error }

// unreached removes the URL from the client's error, because the URL may be
// long and its query may contain secrets.
func unreached(a address, err error) error {
	var u *url.Error
	if errors.As(err, &u) {
		err = u.Err
	}
	err = fmt.Errorf("%s: %w", a.url, err)
	if errors.Is(err, errRedirect) {
		return err
	}
	return errUnreached{err}
}

// errFinal marks errors that every other address would return as well.
type errFinal struct{ error }

func (e errFinal) Unwrap() error { return e.error }

// movesOn reports whether another address may answer better after this error.
func movesOn(err error) bool {
	up, ok := errors.AsType[*registry.UpstreamError](err)
	if !ok || up.Harmless {
		return false
	}
	if _, final := errors.AsType[errFinal](up.Err); final {
		return false
	}
	_, unreached := errors.AsType[errUnreached](up.Err)
	return up.Timeout || up.Status >= 500 || up.Status == http.StatusNotFound || up.Status == http.StatusTooManyRequests || unreached
}

// united returns the last error with the texts of the earlier ones added. It
// keeps the type of the last, by which the engine judges the registry's
// condition.
func united(errs []error) error {
	var last *registry.UpstreamError
	if len(errs) == 1 || !errors.As(errs[len(errs)-1], &last) {
		return errs[len(errs)-1]
	}
	all := *last
	for i := len(errs) - 2; i >= 0; i-- {
		var up *registry.UpstreamError
		if errors.As(errs[i], &up) {
			all.Err = fmt.Errorf("%w; before: %w", all.Err, up.Err)
			all.RetryAfter = max(all.RetryAfter, up.RetryAfter)
		}
	}
	return &all
}

func mediaType(value string) string {
	if t, _, err := mime.ParseMediaType(value); err == nil || t != "" {
		return t
	}
	t, _, _ := strings.Cut(value, ";")
	return strings.ToLower(strings.TrimSpace(t))
}

// excerpt returns the beginning of data as one printable line.
func excerpt(data []byte) string {
	clean := strings.Map(func(r rune) rune {
		if r == utf8.RuneError || !unicode.IsPrint(r) {
			return ' '
		}
		return r
	}, string(data[:min(len(data), errorBytes)]))
	runes := []rune(strings.Join(strings.Fields(clean), " "))
	if len(runes) > excerptRunes {
		return string(runes[:excerptRunes]) + "…"
	}
	return string(runes)
}
