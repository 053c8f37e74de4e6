package upstream

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/bodies"
	"github.com/edgecache/edgecache/registry"
)

// A fetch is one call of [Source.Lookup].
type fetch struct {
	source      *Source
	options     *mirror.Options
	name        string
	request     mirror.Request
	logins      mirror.Logins          // as they were before the request was sent
	settings    string                 // see [mirror.MarkSettings]
	content     *mirror.Content        // nil: the request is a GET
	directive   *mirror.CacheDirective // nil: no handler has said how to cache the response
	ticket      *mirror.Ticket         // nil: no client of this node has begun the fetch
	held        *registry.Record       // nil: the cache has no response of this origin
	heldHead    *mirror.Head
	bodies      *bodies.Store // nil: the caller is no cache, and can take only a body in a record
	began       time.Time
	status      int  // by which a failure is judged, once the response has come
	replaces    bool // the cache has a response under the name, even if that cannot be held
	conditional bool // the request asks whether held is still current
	seenBefore  bool // the response is the held one once more
	stranger    bool // see [mirror.Options.AppendStranger]
	plain       bool // the request accepts no gzip
}

// onlyReads reports whether a rule or a handler says that of a request with a content.
func (f *fetch) onlyReads() bool {
	return f.options.Queries(f.content.Method, f.request.Target) || f.directive != nil && f.content.Method == http.MethodPost
}

// judge gives a handler's TTL the place of the rule's.
func (f *fetch) judge(resp *http.Response) verdict {
	rule, status := f.options.Rule(f.request.Target), resp.StatusCode
	if f.directive != nil {
		switch ttl, said := f.directive.TTLs.Of(status); {
		case said && ttl < 0:
			return verdict{decision: decision{why: mirror.ReasonStatus}}
		case said:
			rule = rule.WithTTL(status, ttl)
		}
	}
	o := f.options
	if f.hasSoleUser() {
		o = o.ForSoleUser()
	}
	v := judge(o, f.name, rule, status, resp.Header, time.Now(), f.seenBefore || predates(resp.Header, time.Since(f.began)))
	if f.request.Private && o.HasHolder(f.ticket.Fields()) {
		v.decision = v.forHolder()
	}
	return v
}

func (f *fetch) hasSoleUser() bool {
	return f.request.Private && f.ticket.Fields().Marked(mirror.MarkSole, "")
}

// tags returns those of the record for a response.
func (f *fetch) tags(h http.Header) []string {
	tags := mirror.Tags(h)
	if tag := f.options.ManifestTag(f.request.Target, h.Get(digestHeader)); tag != "" {
		tags = withTags(tags, []string{tag})
	}
	if f.directive != nil {
		tags = withTags(tags, f.directive.Tags)
	}
	return tags
}

// header returns the headers of the request.
func (f *fetch) header() mirror.Fields {
	h := f.ticket.Header()
	for _, shown := range f.request.Header {
		h.Set(shown)
	}
	for _, usual := range [...]mirror.Field{{Name: "Accept-Encoding", Value: "gzip"}, {Name: "User-Agent", Value: "edgecache"}} {
		if !h.Has(usual.Name) {
			h = append(h, usual)
		}
	}
	if own := f.ticket.Fields().Values("Accept"); own != nil && mirror.SameAccept(own, h.Values("Accept")) {
		h.Put("Accept", strings.Join(own, ", ")) // the origin may go by the client's order
	}
	if f.stranger {
		f.askAsStranger(&h)
	}
	if f.stranger || !h.Has(forwardedFor) && f.options.HasStranger() {
		f.addStrangersAddress(&h)
	}
	if f.options.IsOfRegistry(f.request.Target) { // a digest is that of the plain bytes
		h.Put("Accept-Encoding", "identity")
	}
	f.plain = h.Get("Accept-Encoding") != "gzip"
	if f.content != nil { // a condition would make a POST fail
		for name, value := range map[string]string{"Content-Type": f.content.Type, "Content-Encoding": f.content.Encoding} {
			if h.Del(name); value != "" {
				h.Put(name, value)
			}
		}
		return h
	}
	if f.held == nil || f.request.Head || f.heldHead.Status != http.StatusOK || f.plain && f.heldHead.Packed {
		return h
	}
	if !f.plain && f.ticket.Fields().AcceptsGzip() && f.options.LacksGzip(f.held, f.heldHead) { // a 304 would keep the plain bytes
		return h
	}
	if f.heldHead.ETag != "" {
		h.Put("If-None-Match", f.heldHead.ETag)
	} else if modified := mirror.SettledDate(f.held); modified != "" && f.source.Keeps(f.held) && !f.logins.Disowns(f.held) { // under other settings, the same date may stand for another body
		h.Put("If-Modified-Since", modified)
	}
	f.conditional = h.Has("If-None-Match") || h.Has("If-Modified-Since")
	return h
}

// spelled sorts the fields of a request, and gives them the spelling of the client that has begun the fetch.
func (f *fetch) spelled(h mirror.Fields) mirror.Fields { return h.SortedLike(f.ticket.Fields()) }

// answer returns the result of the lookup. It closes the response, or gives it away.
func (f *fetch) answer(ctx context.Context, resp *http.Response) (*registry.Record, error) {
	confirmed, redirected := resp.StatusCode == http.StatusNotModified, isOfSecondHost(resp)
	if confirmed {
		resp.Body.Close()
		if !f.conditional {
			return nil, f.failure(resp, "the origin answered a request without conditions with 304")
		}
		// Many origins give all variants one ETag or date, so the held body may not be this client's.
		if resp = f.merged(resp.Header); f.variesFreely(resp.Header) || f.variesAnew(resp.Header) {
			return mirror.HitForPass(f.name, mirror.ReasonVary), nil
		}
	}
	v, err := f.examine(resp, confirmed)
	if err != nil {
		f.give(resp)
		return nil, err
	}
	if f.stranger {
		v.audience = mirror.ForAnybody
	}
	var got content
	switch {
	case confirmed && v.why != "":
		resp.Body, err = f.openHeld()
	case confirmed:
		got = content{f.held.Document, f.heldHead.Body}
	case v.why == "" && f.request.Head:
		resp.Body.Close()
		mirror.MarkBodiless(resp.Header, resp.ContentLength)
	case v.why == "":
		got, v.why, err = f.receive(ctx, resp, v.windows.TTL > 0)
	}
	switch {
	case errors.Is(err, bodies.ErrMissing) && v.why != "": // the client's request passes
		return mirror.HitForPass(f.name, v.why), nil
	case err != nil:
		return nil, err
	case v.why != "":
		marker := f.marker(resp, v.why)
		f.give(resp)
		return marker, nil
	}
	if f.alwaysGzip(resp.Header, got) {
		mirror.MarkAlwaysGzip(resp.Header)
	} else if f.neverGzip(resp.Header, got, confirmed) {
		mirror.MarkNeverGzip(resp.Header)
	}
	if v.lastCopy {
		f.markLastCopy(resp.Header, confirmed)
	}
	if redirected {
		mirror.MarkRedirected(resp.Header)
	}
	if f.hasSoleUser() {
		mirror.MarkSoleUser(resp.Header)
	}
	f.nameDigest(resp, got.document)
	mirror.MarkSettings(resp.Header, f.settings)
	f.logins.Mark(resp.Header)
	mirror.MarkSlow(resp.Header, time.Since(f.began), f.held, confirmed)
	mirror.MarkTokens(resp.Header, f.ticket.Fields())
	f.options.MarkAudience(resp.Header, v.audience, f.ticket.Fields())
	rec := f.options.NewRecord(f.name, resp.StatusCode, resp.Header, got.document, v.age)
	if f.directive != nil || f.options.ContainerRegistry { // these add tags to those of the response
		rec.Tags = f.tags(resp.Header)
	}
	if got.body.ID != "" {
		rec = mirror.WithBody(rec, got.body)
	}
	if rec.Wishes = v.windows; f.repeats(rec) {
		return nil, registry.ErrNotModified
	}
	return rec, nil
}

// examine adds to [fetch.judge] what only a fetch knows: the request, the copy and the beginning
// of the body. It returns an error for a response that is a part of an outage.
func (f *fetch) examine(resp *http.Response, confirmed bool) (verdict, error) {
	if f.stranger {
		return f.examineAsStranger(resp, confirmed)
	}
	if f.options.IsVisitorsLimit(resp.StatusCode) { // the visitor gets it, and the copy stays
		return verdict{decision: decision{why: mirror.ReasonKeepStored}}, nil
	}
	v := f.judge(resp)
	if v.audience == mirror.ForOneRequest && (confirmed || f.repeatsHeld(resp)) {
		f.seenBefore = true
		v = f.judge(resp)
	}
	if v.why == "" {
		v.why = f.unshared(resp.Header)
	}
	if (mirror.Fails(resp) || f.status == http.StatusTooManyRequests) && !f.storesFailure(resp.StatusCode, v) {
		return v, f.failure(resp, "the origin fails")
	}
	if v.why == mirror.ReasonStream {
		return v, nil
	}
	switch d := f.suspicionOf(resp, v.why == ""); {
	case d == noPackage:
		f.status = 0 // as for a body that breaks off
		return v, f.failure(resp, "the origin sends an empty body or a page of HTML in place of a package")
	case d == suspect && !confirmed:
		v.why = mirror.ReasonKeepStored
	case v.lastCopy && f.bearsSecret(resp):
		v.why = mirror.ReasonPrivate
	case d == unlikely:
		v.windows.TTL = min(v.windows.TTL, unlikelyTTL)
	}
	return v, nil
}

// storesFailure reports whether the origin wants a failure to be cached. That replaces no better copy,
// and a stored 401 or 403 would withdraw those of other nodes.
func (f *fetch) storesFailure(status int, v verdict) bool {
	hasBetter := f.held != nil && !mirror.IsFailure(f.heldHead.Status)
	return mirror.IsFailure(status) && v.why == "" && v.windows.TTL > 0 && !hasBetter
}

// marker returns the record of a response that is not stored.
func (f *fetch) marker(resp *http.Response, why mirror.Reason) *registry.Record {
	if f.stranger { // no request passes for it, and the page may be public at the next view
		marker := mirror.HitForPass(f.name, why)
		marker.Wishes.TTL = 0
		return marker
	}
	to, err := url.Parse(resp.Header.Get("Location"))
	if err != nil || to.Host == "" || !mirror.IsRedirect(resp.StatusCode) {
		return mirror.HitForPassOf(f.name, why, resp.StatusCode)
	}
	asked, _, _ := strings.Cut(f.request.Target, "?")
	return mirror.Moved(f.name, why, path.Ext(asked) != "" && path.Base(asked) == path.Base(to.EscapedPath()))
}

// give hands a response to the client that has begun the fetch. That client may be at a leaf, which
// must not get a session of this node's credential either.
func (f *fetch) give(resp *http.Response) {
	if f.options.OwnCredential() {
		delete(resp.Header, "Set-Cookie")
	}
	f.ticket.Give(resp)
}

// alwaysGzip reports whether the origin has sent these packed bytes to a client without gzip.
func (f *fetch) alwaysGzip(h http.Header, got content) bool {
	before := f.held != nil && f.heldHead.Gzip && !f.heldHead.Packed
	same := before && got.body == f.heldHead.Body && bytes.Equal(got.document, f.held.Document)
	return mirror.IsGzip(h) && (f.plain || same)
}

// neverGzip reports whether the origin has sent these plain bytes to a client with gzip.
func (f *fetch) neverGzip(h http.Header, got content, confirmed bool) bool {
	before := f.held != nil && mirror.IsNeverGzip(f.held)
	same := before && got.body == f.heldHead.Body && bytes.Equal(got.document, f.held.Document)
	return h["Content-Encoding"] == nil && (!f.plain && !confirmed || same)
}

// ofBytes are the headers that describe the held bytes, which a 304 does not change.
var ofBytes = []string{"Content-Digest", "Content-Encoding", "Content-Md5", "Content-Range", "Digest", "Etag", "Repr-Digest"}

// merged returns the held response with the headers of a 304, and without its body.
func (f *fetch) merged(update http.Header) *http.Response {
	h := f.heldHead.Header()
	for name, lines := range update {
		if !slices.Contains(ofBytes, name) {
			h[name] = lines
		}
	}
	resp := &http.Response{StatusCode: f.heldHead.Status, Header: h, ContentLength: int64(len(f.held.Document)), Body: http.NoBody}
	if f.heldHead.Body.ID != "" {
		resp.ContentLength = f.heldHead.Body.Length
	}
	return resp
}

func (f *fetch) openHeld() (io.ReadCloser, error) {
	if id := f.heldHead.Body.ID; id != "" {
		r, err := f.bodies.Open(f.key(), id)
		if err != nil {
			return nil, bodies.ErrMissing
		}
		return r, nil
	}
	return io.NopCloser(bytes.NewReader(f.held.Document)), nil
}

func (f *fetch) key() registry.Key { return registry.Key{Registry: f.options.Name, Name: f.name} }

// unshared returns why a response that a cache may store is not stored here, or "".
func (f *fetch) unshared(h http.Header) mirror.Reason {
	switch {
	case f.variesFreely(h):
		return mirror.ReasonVary
	case mirror.MediaType(h) == "text/event-stream":
		return mirror.ReasonStream
	case mirror.BeginsPush(h):
		return mirror.ReasonRequest
	case !tagsFit(f.tags(h)):
		return mirror.ReasonSize
	}
	return ""
}

// variesFreely reports whether a response may depend on more of its request than a record can say.
func (f *fetch) variesFreely(h http.Header) bool {
	unkeyed := f.options.Unkeyed(h)
	return slices.Contains(unkeyed, "*") || f.options.Former && mirror.SelectionOf(unkeyed, f.ticket.Fields()) != mirror.Selection{}
}

// variesAnew reports whether a 304 varies by a harmless header that the held response did
// not name. The client that fetched the held body may have sent that header.
func (f *fetch) variesAnew(h http.Header) bool {
	return slices.ContainsFunc(f.options.Unkeyed(h), func(name string) bool { return !slices.Contains(f.heldHead.Unkeyed, name) })
}

func (f *fetch) failure(resp *http.Response, text string) error {
	return &registry.UpstreamError{Registry: f.options.Name, Status: f.status, NameOnly: true, Err: errors.New(text),
		RetryAfter: pauseOf(resp)}
}

// repeats reports whether a record that is never fresh says nothing new. Otherwise each
// request would write it to the disk, because each response has another Date.
func (f *fetch) repeats(rec *registry.Record) bool {
	if f.held == nil || rec.Wishes.TTL != 0 || rec.Wishes != f.held.Wishes || !bytes.Equal(rec.Document, f.held.Document) {
		return false
	}
	if mirror.SettledDate(rec) != mirror.SettledDate(f.held) { // only the later Date makes Last-Modified a validator
		return false
	}
	lasting := func(m registry.Metadata) registry.Metadata {
		return slices.DeleteFunc(slices.Clone(m), func(p registry.Pair) bool {
			return p.Key == "Expires" || p.Key == ":age" || mirror.IsPerExchange(p.Key)
		})
	}
	return slices.Equal(lasting(rec.Metadata), lasting(f.held.Metadata))
}
