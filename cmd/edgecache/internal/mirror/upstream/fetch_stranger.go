package upstream

import (
	"bytes"
	"compress/gzip"
	"errors"
	"hash/crc32"
	"html"
	"io"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"golang.org/x/net/http/httpguts"

	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/internal/mirror/bodies"
	"github.com/edgecache/edgecache/internal/mirror/variant"
	"github.com/edgecache/edgecache/registry"
)

const (
	// strangerRenews is the age at which a view has the stranger's copy fetched again.
	strangerRenews = time.Hour
	// A page is far smaller than a visitor's, as a challenge for bots is, if that is farSmaller times as large.
	farSmaller = 4
	// leastSession is the length from which the value of a cookie counts as a secret.
	leastSession = 16
)

// addStrangersAddress completes a request that is made for no visitor. An origin that misses a header
// with an address falls back on the node's own, which it may trust.
func (f *fetch) addStrangersAddress(h http.Header) {
	for _, name := range append(f.ticket.Fields().Command().Addresses, "X-Forwarded-For", "X-Real-Ip") {
		switch name = http.CanonicalHeaderKey(name); {
		case name == "Forwarded" && h[name] == nil:
			h.Set(name, "for="+mirror.StrangersAddress)
		case name != "Forwarded" && httpguts.ValidHeaderFieldName(name) && mirror.MayCarryAddress(name):
			h.Set(name, mirror.StrangersAddress)
		}
	}
}

// examineAsStranger is [fetch.examine] for the stranger. It makes the response fit for everybody.
func (f *fetch) examineAsStranger(resp *http.Response, confirmed bool) (verdict, error) {
	h, command := resp.Header, f.ticket.Fields().Command()
	unkept := func(why mirror.Reason) (verdict, error) { return verdict{decision: decision{why: why}}, nil }
	redirects := mirror.IsRedirect(resp.StatusCode)
	refused := resp.StatusCode != http.StatusOK || !mirror.IsForStranger(h)
	if redirects {
		refused = command.MarkVersion(h, mirror.Version(resp.StatusCode, h, 0), f.held) == variant.LikeNobodys && !f.leadsToFrontPage()
	}
	switch {
	case mirror.Fails(resp):
		return verdict{}, f.strangersFailure(errFailsStranger)
	case refused && command.Seen > 0:
		return unkept(mirror.ReasonKeepStored)
	case refused:
		return unkept(mirror.ReasonStatus)
	}
	if why := f.unshared(h); why != "" {
		return unkept(why)
	}
	v := f.judge(resp)
	secrets := secretsOf(resp)
	isText := redirects || mirror.IsPage(h) || mirror.IsData(h)
	if !confirmed && (isText || len(secrets) > 0 && strings.HasSuffix(mirror.MediaType(h), "javascript")) {
		if why, err := f.takeText(resp, command, secrets); why != "" || err != nil {
			return verdict{decision: decision{why: why}}, err
		}
	}
	maps.DeleteFunc(h, func(name string, lines []string) bool {
		repeats := func(secret string) bool { return strings.Contains(strings.Join(lines, "\n"), secret) }
		return slices.Contains(ofCaching, name) || slices.ContainsFunc(secrets, repeats)
	})
	h.Set("Cache-Control", "no-store")
	mirror.MarkStrangersCopy(h, v.why == "")
	return verdict{windows: windowsOfStranger(f.options.Rule(f.request.Target))}, nil
}

// leadsToFrontPage reports whether a redirect says where the links of the site begin. It is kept for that although
// no visitor has got it, unless it would replace the front page itself.
func (f *fetch) leadsToFrontPage() bool {
	return f.request.Target == "/" && (f.held == nil || mirror.IsRedirect(f.heldHead.Status))
}

// takeText reads the whole body, compares it with the visitor's, and blanks the secrets. It returns why the response is not kept, or "".
func (f *fetch) takeText(resp *http.Response, command mirror.Command, secrets []string) (mirror.Reason, error) {
	h := resp.Header
	text, whole := peek(resp, bodies.Short)
	switch mayBeCut := endsWithConnection(resp) && !mirror.IsGzip(h) && !endOfPage.Match(text); {
	case !whole:
		return "", f.strangersFailure(errNotWhole)
	case mirror.IsRedirect(resp.StatusCode):
	case mayBeCut:
		return "", f.strangersFailure(errNotWhole)
	case len(text)*farSmaller < command.Seen:
		return mirror.ReasonKeepStored, nil
	case !mirror.IsData(h):
		mirror.MarkSizes(h, len(text), command.Size, f.held)
	case command.MarkVersion(h, mirror.Version(resp.StatusCode, h, crc32.ChecksumIEEE(text)), f.held) > variant.LikeNobodys:
	case command.Version == 0: // no view was there to compare, so this says nothing against the copy
		return mirror.ReasonKeepStored, nil
	default:
		return mirror.ReasonStatus, nil
	}
	replaceBody(resp, text, secrets)
	return "", nil
}

// strangersFailure is neither repeated nor makes visitors pause, because the origin may only dislike the stranger.
func (f *fetch) strangersFailure(err error) error {
	return &registry.UpstreamError{Registry: f.options.Name, Status: f.status, Harmless: true, NameOnly: true, Err: err}
}

var (
	errFailsStranger = errors.New("the origin fails for a stranger")
	errNotWhole      = errors.New("the page has broken off, or is too large for a stranger's copy")

	ofCaching = []string{"Cdn-Cache-Control", "Expires", "Surrogate-Control", "X-Accel-Expires"}
	endOfPage = regexp.MustCompile(`(?i)</html>`)
	// ofToken finds a token within a cookie that also has its signature.
	ofToken = regexp.MustCompile(`[\w-]{16,}`)
)

func windowsOfStranger(rule *mirror.Rule) registry.Freshness {
	w := registry.Freshness{TTL: strangerRenews, StaleIfError: registry.Unsaid}
	if rule.StaleIfError != nil {
		w.StaleIfError = *rule.StaleIfError
	}
	return w
}

// secretsOf returns the forms in which a response may repeat the cookies that it sets. Whoever knew
// one could take over the session of all others who send it.
func secretsOf(resp *http.Response) (secrets []string) {
	for _, line := range resp.Header["Set-Cookie"] { // net/http leaves out cookies that browsers take
		pair, _, _ := strings.Cut(line, ";")
		_, value, _ := strings.Cut(pair, "=")
		value = strings.Trim(value, `" `)
		plain, err := url.PathUnescape(value)
		if err != nil {
			plain = value
		}
		if len(plain) >= leastSession {
			secrets = append(secrets, value, plain, html.EscapeString(plain), url.QueryEscape(plain))
			secrets = append(secrets, ofToken.FindAllString(plain, -1)...)
		}
	}
	return secrets
}

// replaceBody gives a response the text that was read from it, with the secrets blanked.
func replaceBody(resp *http.Response, text []byte, secrets []string) {
	for _, secret := range secrets {
		text = bytes.ReplaceAll(text, []byte(secret), nil)
	}
	if mirror.IsGzip(resp.Header) {
		var packed bytes.Buffer
		z := gzip.NewWriter(&packed)
		_, _ = z.Write(text) // a buffer does not fail
		_ = z.Close()
		text = packed.Bytes()
	}
	// Without validators, no browser takes the copy for its user's own page either.
	maps.DeleteFunc(resp.Header, func(name string, _ []string) bool {
		return name == "Last-Modified" || name != "Content-Encoding" && slices.Contains(ofBytes, name)
	})
	text = bytes.Clone(text) // it may lie in the buffer of the connection
	resp.Body.Close()
	resp.Body, resp.ContentLength = io.NopCloser(bytes.NewReader(text)), int64(len(text))
}
