package upstream

import (
	"bytes"
	"cmp"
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

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/bodies"
	"github.com/edgecache/edgecache/mirror/variant"
	"github.com/edgecache/edgecache/registry"
)

const (
	// strangerRenews is the age at which a view has the stranger's copy fetched again.
	strangerRenews = time.Hour
	// guideLasts is how long the last robots.txt counts while it cannot be reached (RFC 9309, section 2.3.1.4).
	guideLasts = 30 * 24 * time.Hour
	// A page is far smaller than a visitor's, as a challenge for bots is, if that is farSmaller times as large.
	// One of less than leastPage says nothing by its size.
	farSmaller, leastPage = 4, 2 << 10
	// leastSession is the length from which the value of a cookie counts as a secret.
	leastSession = 16
)

// addStrangersAddress completes a request that is made for no visitor. An origin that misses a header
// with an address falls back on the node's own, which it may trust.
func (f *fetch) addStrangersAddress(h *mirror.Fields) {
	address := f.options.AddressOfStranger()
	for _, name := range append(f.ticket.Fields().Command().Addresses, "X-Forwarded-For", "X-Real-Ip") {
		switch name = http.CanonicalHeaderKey(name); {
		case name == "Forwarded" && !h.Has(name):
			h.Put(name, "for="+mirror.ForwardedNode(address))
		case name != "Forwarded" && httpguts.ValidHeaderFieldName(name) && mirror.MayCarryAddress(name):
			h.Put(name, address)
		}
	}
}

// askAsStranger completes the stranger's request.
func (f *fetch) askAsStranger(h *mirror.Fields) {
	h.Put("Accept", mirror.StrangersAccept)
	if f.held == nil || f.heldHead.Status != http.StatusOK {
		return
	}
	switch validator := mirror.HiddenValidator(f.held); validator.Name {
	case "Etag":
		h.Put("If-None-Match", validator.Value)
	case "Last-Modified":
		h.Put("If-Modified-Since", validator.Value)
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
	case f.ticket.Fields().AreForGuide():
		return f.takeGuide(resp, confirmed)
	case refused:
		return unkept(mirror.ReasonStatus)
	}
	if why := f.unshared(h); why != "" {
		return unkept(why)
	}
	secrets := secretsOf(resp)
	isText := redirects || mirror.IsPage(h) || mirror.IsData(h)
	if isText || !confirmed && len(secrets) > 0 && mirror.IsCode(h) {
		if why, err := f.takeText(resp, command, secrets, confirmed); why != "" || err != nil {
			return verdict{decision: decision{why: why}}, err
		}
	}
	maps.DeleteFunc(h, func(name string, lines []string) bool {
		repeats := func(secret string) bool { return strings.Contains(strings.Join(lines, "\n"), secret) }
		return slices.Contains(ofCaching, name) || slices.ContainsFunc(secrets, repeats)
	})
	h.Set("Cache-Control", "no-store")
	mirror.MarkStrangersCopy(h, cmp.Or(command.Via, mirror.ViaOf(f.held)))
	return verdict{windows: windowsOfStranger(f.options.Rule(f.request.Target))}, nil
}

// takeGuide keeps the beginning of robots.txt or a sitemap as it was sent. If the site has no such file, the copy is empty.
func (f *fetch) takeGuide(resp *http.Response, confirmed bool) (verdict, error) {
	h, body, err := resp.Header, []byte(nil), error(nil)
	switch status := resp.StatusCode; {
	case confirmed, mirror.IsRedirect(status):
	case status == http.StatusOK:
		body, err = io.ReadAll(io.LimitReader(resp.Body, bodies.Short))
	case status >= http.StatusInternalServerError, f.held != nil && (status == http.StatusUnauthorized || status == http.StatusForbidden):
		err = errFailsStranger // a ban must not lift the rules
	default:
		resp.StatusCode = http.StatusOK
		clear(h)
	}
	if err != nil {
		return verdict{}, f.strangersFailure(err)
	}
	maps.DeleteFunc(h, func(name string, _ []string) bool { return !slices.Contains(ofGuide, name) })
	setBody(resp, body)
	mirror.MarkGuide(h)
	return verdict{windows: windowsOfGuide}, nil
}

// leadsToFrontPage reports whether a redirect says where the links of the site begin. It is kept for that although
// no visitor has got it, unless it would replace the front page itself.
func (f *fetch) leadsToFrontPage() bool {
	return f.request.Target == "/" && (f.held == nil || mirror.IsRedirect(f.heldHead.Status))
}

// takeText reads the whole body, compares it with the visitor's, and blanks the secrets. It returns why the response is not kept, or "".
func (f *fetch) takeText(resp *http.Response, command mirror.Command, secrets []string, confirmed bool) (mirror.Reason, error) {
	h := resp.Header
	text, whole := f.textOf(resp, confirmed)
	checksum := crc32.ChecksumIEEE(text)
	switch mayBeCut := !confirmed && endsWithConnection(resp) && !mirror.IsGzip(h) && !endOfPage.Match(text); {
	case !whole:
		return "", f.strangersFailure(errNotWhole)
	case mirror.IsRedirect(resp.StatusCode):
	case mayBeCut:
		return "", f.strangersFailure(errNotWhole)
	case !command.Cookie && command.Size >= leastPage && len(text)*farSmaller < command.Size:
		return mirror.ReasonStatus, nil
	case !mirror.IsData(h):
		mirror.MarkSizes(h, len(text), command.Size, f.held)
		mirror.MarkSums(h, int(checksum>>1), command.Sum, f.held)
	case command.MarkVersion(h, mirror.Version(resp.StatusCode, h, checksum), f.held) == variant.LikeNobodys:
		return mirror.ReasonStatus, nil
	}
	replaceBody(resp, text, secrets)
	return "", nil
}

// textOf returns the unpacked body. After a 304 that is the held one, and the response gets its validator back.
func (f *fetch) textOf(resp *http.Response, confirmed bool) (text []byte, whole bool) {
	if !confirmed {
		return peek(resp, bodies.Short)
	}
	if validator := mirror.HiddenValidator(f.held); validator.Name != "" {
		resp.Header.Set(validator.Name, validator.Value)
	}
	if !f.heldHead.Gzip {
		return f.held.Document, true
	}
	unpacked, err := gzip.NewReader(bytes.NewReader(f.held.Document))
	if err == nil {
		text, err = io.ReadAll(unpacked)
	}
	return text, err == nil
}

// strangersFailure is neither repeated nor makes visitors pause, because the origin may only dislike the stranger.
func (f *fetch) strangersFailure(err error) error {
	return &registry.UpstreamError{Registry: f.options.Name, Status: f.status, Harmless: true, NameOnly: true, Err: err}
}

var (
	errFailsStranger = errors.New("the origin fails for a stranger")
	errNotWhole      = errors.New("the page has broken off, or is too large for a stranger's copy")

	ofCaching = []string{"Cdn-Cache-Control", "Expires", "Surrogate-Control", "X-Accel-Expires"}
	ofGuide   = []string{"Date", "Etag", "Last-Modified", "Location"}

	windowsOfGuide = registry.Freshness{TTL: strangerRenews, StaleIfError: guideLasts}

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
	mirror.HideValidator(resp.Header)
	maps.DeleteFunc(resp.Header, func(name string, _ []string) bool {
		return name != "Content-Encoding" && slices.Contains(ofBytes, name)
	})
	setBody(resp, bytes.Clone(text)) // it may lie in the buffer of the connection
}

func setBody(resp *http.Response, body []byte) {
	resp.Body.Close()
	resp.Body, resp.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
}
