package mirror

import (
	"context"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/edgecache/edgecache/internal/mirror/variant"
	"github.com/edgecache/edgecache/registry"
)

// A web site tells visitors apart by a cookie, an address, or a header of a trusted proxy, so a visitor's
// private page is never kept. The node fetches the URL once more as a stranger, who has none of these, and
// keeps that response for an outage whatever its headers say.
//
// The stranger's request has a [Mark], so its name is one that no client and no node of d343d4fe asks for.

// StrangersAddress counts as public and is nobody's: it lies in the network of AS112 (RFC 7534). Some
// libraries take the addresses for documentation as private ones.
const StrangersAddress = "192.175.48.200"

// StrangersAccept is no part of the name, so that a URL has one copy for all browsers.
const StrangersAccept = "text/html,application/xhtml+xml,*/*;q=0.8"

const markStranger Mark = "stranger"

// ofLinks are the headers by which an application chooses the site, and writes its links.
var ofLinks = setOf("Host X-Forwarded-Host X-Forwarded-Port X-Forwarded-Prefix X-Forwarded-Proto X-Forwarded-Scheme X-Forwarded-Ssl",
	"Cf-Visitor Cloudfront-Forwarded-Proto Front-End-Https X-Host X-Original-Host X-Scheme X-Script-Name X-Url-Scheme")

var (
	ofStranger = Fields{markStranger.On(Field{}), {Name: "Accept-Encoding", Value: "gzip"}, {Name: "User-Agent", Value: "Mozilla/5.0 (compatible; edgecache)"},
		{Name: "X-Forwarded-For", Value: StrangersAddress}, {Name: "X-Real-Ip", Value: StrangersAddress}}
	addressPair = regexp.MustCompile(`(?i)\b(for|by)=[^,;]*`)
)

// HasStranger reports whether the mirror keeps a stranger's copies. Whom the origin trusts is no stranger.
func (o *Options) HasStranger() bool {
	return o.FetchAsStranger && o.Website && !o.Strict && !o.Lends()
}

// AppendStranger appends the headers with which a stranger asks for the URL of a visitor's request. ok is false if a handler
// or a header in Options.Vary chooses the response, so that the stranger might get that of another tenant.
func (o *Options) AppendStranger(dst, visitor Fields) (_ Fields, ok bool) {
	for _, f := range visitor {
		switch {
		case ofLinks[f.Name]:
			dst = append(dst, f)
		case !IsHeader(f), slices.Contains(o.Vary, f.Name) && !strings.HasPrefix(f.Name, "Accept"):
			return dst, false
		case f.Name == "Forwarded" && !hasOnlyAddresses(f.Value):
			dst = append(dst, Field{Name: f.Name, Value: addressPair.ReplaceAllString(f.Value, "$1="+StrangersAddress)})
		}
	}
	return append(dst, ofStranger...), true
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
func IsOfLinks(name string) bool { return ofLinks[name] }

// AreStrangers reports whether the fields are from [Options.AppendStranger].
func (h Fields) AreStrangers() bool { return h.Marked(markStranger, "") }

// MayCarryAddress reports whether a header can be given [StrangersAddress] without changing what is asked for.
func MayCarryAddress(name string) bool {
	return !ofLinks[name] && !isHandled(name) && !IsCredential(name) && !strings.HasSuffix(name, "-Host") && !strings.HasSuffix(name, "-Server")
}

// IsForStranger reports whether a response is a page, a style, script, font or image that a page shows, or data that a script may load.
func IsForStranger(h http.Header) bool {
	isAttachment := strings.HasPrefix(strings.ToLower(h.Get("Content-Disposition")), "attachment")
	return !isAttachment && (IsPage(h) || IsImage(h) || isCodeOrFont(h) || IsData(h))
}

// IsData reports whether a response is JSON, or other text that is neither a page nor a part of one.
func IsData(h http.Header) bool {
	mediaType := MediaType(h)
	isText := strings.HasPrefix(mediaType, "text/") && mediaType != "text/event-stream"
	return strings.HasSuffix(mediaType, "json") || isText && !IsPage(h) && !isCodeOrFont(h)
}

// MarkStrangersCopy notes in the header for [Options.NewRecord] that the response is only for an outage.
// The TTL of such a record says when the stranger renews it. shareable tells nodes of 0.7 that a visitor's would be stored too.
func MarkStrangersCopy(header http.Header, shareable bool) {
	header[strangerKey] = []string{strconv.FormatBool(shareable)}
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
