package mirror

import (
	"net/http"
	"strings"

	"github.com/edgecache/edgecache/mirror/variant"
	"github.com/edgecache/edgecache/registry"
)

// A mirror's defaults guard a private API against web pages. With Options.Website, its clients are the
// browsers of strangers, and the origin is an application that expects a reverse proxy in front of it.

// Authenticates reports whether the origin trusts the node, by a secret or a certificate.
func (o *Options) Authenticates() bool {
	return o.OwnCredential() || o.hasSecretHeader() || o.TLS.Cert != "" || o.ParentAuthenticates
}

// IsVisitorsLimit reports whether a status only tells one visitor to slow down. If the origin
// trusts the node, all visitors may have one quota.
func (o *Options) IsVisitorsLimit(status int) bool {
	return status == http.StatusTooManyRequests && o.Website && !o.Authenticates()
}

// AdmitsAnyPage reports whether the origin judges the links and forms of other sites. It cannot do that
// if their requests get a right at the node, of which it does not know.
func (o *Options) AdmitsAnyPage() bool {
	return o.Website && !o.Authenticates() && o.ListenTLS.ClientCA == ""
}

var (
	// ofProxies are the headers, besides those with Forwarded or one of proxiesLastWords, that only a proxy may set.
	ofProxies = setOf(
		"X-Host X-Original-Host X-Original-Uri X-Original-For X-Script-Name X-Client-Port Cf-Visitor Cloudfront-Viewer-Address",
		"X-Envoy-External-Address X-Envoy-Internal X-Envoy-Original-Path X-Proxyuser-Ip Remote-Addr X-Remote-Addr",
		"Proxy", // CGI makes HTTP_PROXY of it
	)
	// proxiesLastWords end the names of headers with a client's address or scheme, as in X-Real-Ip and Front-End-Https.
	proxiesLastWords = setOf("Ip Ipv4 Ipv6 Clientip Socketip Proto Scheme Ssl Https")
)

// IsForwarded reports whether applications take the header with this canonical name for their proxy's word
// on a client's address, host or scheme.
func IsForwarded(name string) bool {
	return strings.Contains(name, "Forwarded") || proxiesLastWords[name[strings.LastIndexByte(name, '-')+1:]] || ofProxies[name]
}

// WithoutForged removes the headers that a web site must not believe: those with an ambiguous name, and those
// of proxies unless a trusted one has sent the request. The addresses stay, which [Fields.WithClient] must have
// replaced. So does the scheme: it is a part of the name, so a false one harms only its sender.
func (h Fields) WithoutForged(fromProxy bool) Fields {
	forged := traitAmbiguous
	if !fromProxy {
		forged |= traitForwarded
	}
	kept := h[:0]
	for _, f := range h {
		switch {
		case traitsOf(f.Name, forged) == 0:
		case f.Name == "Forwarded":
			f.Value = withoutForwardedHost(f.Value)
			if f.Value == "" {
				continue
			}
		case f.Name != "X-Forwarded-Proto" && !isAddressName(f.Name):
			continue
		}
		kept = append(kept, f)
	}
	return kept
}

// isAmbiguous reports whether an application could take a header for another. To CGI, PHP and WSGI,
// X_Real_Ip is the same as X-Real-Ip.
func isAmbiguous(name string) bool {
	return strings.ContainsFunc(name, func(r rune) bool {
		isLetter, isDigit := 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z', '0' <= r && r <= '9'
		return !isLetter && !isDigit && r != '-'
	})
}

// IsForAllVisitors is [Directives.AreForAllVisitors] for those who need no other directive.
func IsForAllVisitors(status int, h http.Header) bool {
	return DirectivesOf(h).AreForAllVisitors(status, h)
}

// KindOf returns what a record is. It may be nil.
func KindOf(rec *registry.Record) variant.Kind {
	switch {
	case rec == nil, IsNegative(rec):
		return variant.Refusal
	case redirects(rec):
		return variant.Redirect
	case Status(rec) != http.StatusOK:
		return variant.Other
	}
	switch h := (http.Header{"Content-Type": {rec.MediaType}}); {
	case IsPage(h):
		return variant.Page
	case isMedium(h), IsCodeOrFont(h):
		return variant.File
	}
	return variant.Data
}

// TraitsOf returns those of a web site's record, which has this head.
func TraitsOf(rec *registry.Record, h *Head) variant.Traits {
	if h.Status == 0 {
		return variant.Traits{Kind: variant.Refusal}
	}
	_, likeness := versionIn(rec)
	shareable := h.Audience == ForAll || h.Audience == "" && rec.Wishes.TTL > 0 && !IsStrangersCopy(rec)
	return variant.Traits{Kind: KindOf(rec), Shareable: shareable, ForAllVisitors: IsForAllVisitors(h.Status, h.Header()), Anonymous: IsStrangersCopy(rec), Likeness: likeness}
}

// IsPage reports whether a response is HTML.
func IsPage(h http.Header) bool {
	mediaType := MediaType(h)
	return mediaType == "text/html" || mediaType == "application/xhtml+xml"
}

// IsImage reports whether a response is one.
func IsImage(h http.Header) bool { return strings.HasPrefix(MediaType(h), "image/") }

func isMedium(h http.Header) bool {
	kind, _, _ := strings.Cut(MediaType(h), "/")
	return kind == "image" || kind == "audio" || kind == "video"
}

var downloads = setOf("application/gzip application/octet-stream application/pdf application/wasm application/zip")

// isFile reports whether a response is neither a page, nor data for a script.
func isFile(h http.Header) bool { return isMedium(h) || IsCodeOrFont(h) || downloads[MediaType(h)] }

// IsCodeOrFont reports whether a response is a style, a script or a font.
func IsCodeOrFont(h http.Header) bool { return IsCode(h) || strings.Contains(MediaType(h), "font") }

// IsCode reports whether a response is a style or a script.
func IsCode(h http.Header) bool {
	mediaType := MediaType(h)
	return mediaType == "text/css" || strings.HasSuffix(mediaType, "javascript")
}
