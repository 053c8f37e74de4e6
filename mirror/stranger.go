package mirror

import (
	"context"
	"net/http"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/mirror/variant"
	"github.com/edgecache/edgecache/registry"
)

// A web site tells visitors apart by a cookie, an address, or a header of a trusted proxy, so a visitor's
// private page is never kept. The node fetches the URL once more as a stranger, who has none of these, and
// keeps that response for an outage whatever its headers say.
//
// The stranger's request has a [Mark], so its name is one that no client asks for.

// StrangersAccept is no part of the name, so that a URL has one copy for all browsers.
const StrangersAccept = "text/html,application/xhtml+xml,*/*;q=0.8"

// markGuide is on the stranger's request for a guide: robots.txt or a sitemap. That copy has a name of its own, so
// that no visitor gets it, and no answer to a visitor ends it.
const markStranger, markGuide Mark = "stranger", "guide"

// ofLinks are the headers by which an application chooses the site, and writes its links.
var ofLinks = setOf("Host X-Forwarded-Host X-Forwarded-Port X-Forwarded-Prefix X-Forwarded-Proto X-Forwarded-Scheme X-Forwarded-Ssl",
	"Cf-Visitor Cloudfront-Forwarded-Proto Front-End-Https X-Host X-Original-Host X-Scheme X-Script-Name X-Url-Scheme")

var ofStranger = Fields{markStranger.On(Field{}), {Name: "Accept-Encoding", Value: "gzip"}, {Name: "User-Agent", Value: "Mozilla/5.0 (compatible; edgecache)"}}

// HasStranger reports whether the mirror keeps a stranger's copies. Whom the origin trusts is no stranger.
func (o *Options) HasStranger() bool {
	return o.FetchAsStranger && o.Website && !o.Strict && !o.Authenticates()
}

// AppendStranger appends the headers with which a stranger asks for the URL of a visitor's request. ok is false if a handler
// or a header in Options.Vary chooses the response, so that the stranger might get that of another tenant.
func (o *Options) AppendStranger(dst, visitor Fields) (_ Fields, ok bool) {
	address := o.AddressOfStranger()
	for _, f := range visitor {
		switch {
		case IsOfLinks(f.Name):
			dst = append(dst, f)
		case !IsHeader(f), slices.Contains(o.Vary, f.Name) && !strings.HasPrefix(f.Name, "Accept"):
			return dst, false
		case f.Name == "Forwarded" && !hasOnlyAddresses(f.Value):
			dst = append(dst, Field{Name: f.Name, Value: withForwardedClient(f.Value, address)})
		}
	}
	dst = append(dst, ofStranger...)
	return append(dst, Field{Name: "X-Forwarded-For", Value: address}, Field{Name: "X-Real-Ip", Value: address}), true
}

// Strangers returns the stranger's name for a visitor's URL, and a copy of base with a ticket that brings it an
// command. ok is false if there is no stranger, or the request is a command itself.
func (n *Negotiation) Strangers(base context.Context, e Command) (_ context.Context, name string, ok bool) {
	t := n.ticket
	if t == nil || !t.options.HasStranger() || t.fields.Command().Task != TaskFetch {
		return base, "", false
	}
	o, target := t.options, "/"+strings.TrimSuffix(n.shown.url, "#")
	if IsAbbreviated(n.name) {
		target = t.Target
	}
	fields, ok := o.AppendStranger(nil, slices.DeleteFunc(slices.Clone(t.fields), isCommand))
	if name = o.NameOf(target, fields); !ok || name == "" {
		return base, "", false
	}
	ctx, strangers := o.NewTicket(base, name, append(fields, e.Field()))
	strangers.Target, strangers.back = t.Target, nil
	return ctx, name, true
}

// withoutHarmless returns the fields with which the stranger checks a refusal. The fetch adds its address. It changes h.
func (o *Options) withoutHarmless(h Fields) Fields {
	return slices.DeleteFunc(h, func(f Field) bool { return o.RoleOf(f) == RoleHarmless }).WithClient(o.AddressOfStranger())
}

// FitOfStrangers compares a visitor's request with that of the stranger, who asks for HTML and names no language.
func (o *Options) FitOfStrangers(visitor Fields, rec *registry.Record) variant.Fit {
	h, kind := o.Head(rec), KindOf(rec)
	variesBy := func(name string) bool { return slices.Contains(h.Unkeyed, name) }
	chooses := func(name string) bool { return name != "Accept" && visitor.Values(name) != nil }
	acceptsType := kind == variant.Redirect || visitor.Accepts(rec.MediaType)
	mayWantData := kind == variant.Page && visitor.AreScripts() && h.VariesBy("Accept") && visitor.match(rec.MediaType) < matchType
	mayWantFragment := slices.ContainsFunc(o.Unknown(visitor), variesBy)
	switch {
	case h.Status == 0, kind == variant.Refusal, !acceptsType, mayWantData, mayWantFragment:
		return variant.FitNone
	case slices.ContainsFunc(h.Unkeyed, chooses), slices.ContainsFunc(o.Vary, chooses):
		return variant.FitOtherLanguage
	}
	return variant.FitInOutage
}

// AreScripts reports whether a script or a service worker asks, as far as the browser tells.
func (h Fields) AreScripts() bool {
	return slices.ContainsFunc(h, func(f Field) bool {
		return f.Name == "Sec-Fetch-Dest" && f.Value == "empty" || f.Name == "X-Requested-With" && strings.EqualFold(f.Value, "XMLHttpRequest")
	})
}

// IsOfLinks reports whether the stranger sends a visitor's header with this name too.
func IsOfLinks(name string) bool { return traitsOf(name, traitOfLinks) != 0 }

// AreStrangers reports whether the fields are from [Options.AppendStranger].
func (h Fields) AreStrangers() bool { return h.Marked(markStranger, "") }

// ForGuide turns the fields of the stranger into those with which it asks for a guide.
func (h Fields) ForGuide() Fields { return append(slices.Clip(h), markGuide.On(Field{})) }

// AreForGuide reports whether the fields are from [Fields.ForGuide].
func (h Fields) AreForGuide() bool { return h.Marked(markGuide, "") }

// OfVisitor turns the fields of the stranger into those of a browser without cookies.
func (h Fields) OfVisitor() Fields {
	return append(slices.DeleteFunc(slices.Clone(h), func(f Field) bool { return !IsHeader(f) }), Field{Name: "Accept", Value: StrangersAccept})
}

// MayCarryAddress reports whether a header can be given the stranger's address without changing what is asked for.
func MayCarryAddress(name string) bool {
	return !ofLinks[name] && !isHandled(name) && !IsCredential(name) && !strings.HasSuffix(name, "-Host") && !strings.HasSuffix(name, "-Server")
}

// IsForStranger reports whether a response is a page, a style, script, font or image that a page shows, or data.
func IsForStranger(h http.Header) bool {
	isAttachment := strings.HasPrefix(strings.ToLower(h.Get("Content-Disposition")), "attachment")
	return !isAttachment && (IsImage(h) || !isMedium(h)) && MediaType(h) != "text/event-stream"
}

// IsData reports whether a response is neither a page nor a part of one, as far as its type tells.
func IsData(h http.Header) bool { return !IsPage(h) && !isMedium(h) && !IsCodeOrFont(h) }

const viaKey, validatorKey = ":via", ":validator"

// MarkStrangersCopy notes in the header for [Options.NewRecord] that the response is only for an outage.
// The TTL of such a record says when the stranger renews it. via is [Command.Via].
func MarkStrangersCopy(header http.Header, via string) {
	if header[strangerKey] = []string{"copy"}; via != "" && Shown(via) == via {
		header[viaKey] = []string{via}
	}
}

// ViaOf is the reverse of [MarkStrangersCopy]. The record may be nil.
func ViaOf(rec *registry.Record) (via string) {
	if rec != nil {
		via, _ = rec.Metadata.Get(viaKey)
	}
	return via
}

// MarkGuide is [MarkStrangersCopy] for a guide.
func MarkGuide(header http.Header) { header[strangerKey] = []string{string(markGuide)} }

// IsGuide reports whether a record has the mark of [MarkGuide].
func IsGuide(rec *registry.Record) bool {
	mark, _ := rec.Metadata.Get(strangerKey)
	return mark == string(markGuide)
}

// HideValidator takes the validators out of the header for [Options.NewRecord], so that no browser takes the copy for
// its user's own page. It notes the better one for the stranger.
func HideValidator(header http.Header) {
	modified, dated := ParseDate(header.Get("Last-Modified"))
	if sent, _ := ParseDate(header.Get("Date")); header.Get("Etag") != "" {
		header[validatorKey] = []string{"Etag", header.Get("Etag")}
	} else if dated && sent.After(modified) { // see [SettledDate]
		header[validatorKey] = []string{"Last-Modified", header.Get("Last-Modified")}
	}
	delete(header, "Etag")
	delete(header, "Last-Modified")
}

// HiddenValidator is the reverse of [HideValidator]. Its name is "" if there is none.
func HiddenValidator(rec *registry.Record) (validator Field) {
	lines, _ := rec.Metadata.Get(validatorKey)
	validator.Name, validator.Value, _ = strings.Cut(lines, "\n")
	return validator
}

// IsStrangersCopy reports whether a record has the mark of [MarkStrangersCopy].
func IsStrangersCopy(rec *registry.Record) bool {
	_, marked := rec.Metadata.Get(strangerKey)
	return marked
}

// Accepts reports whether a request's Accept takes a media type.
func (h Fields) Accepts(mediaType string) bool { return h.match(mediaType) > matchNone }

func (h Fields) match(mediaType string) int {
	return parseAccept(strings.Join(h.Values("Accept"), ",")).match(parseRange(mediaType))
}
