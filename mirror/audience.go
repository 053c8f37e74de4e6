package mirror

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/registry"
)

// An Audience says who may get a response among the requests that share its name. An outage may make an answer old, but
// never changes who gets it. So a response reaches another client only on the origin's word, or on the operator's.
//
// The texts are on disk. A record of a release before 0.9 has none.
type Audience string

// These are the audiences.
const (
	// ForAll is a response that is shareable: it has a lifetime, and none of private, no-store and no-cache. So is
	// one whose name belongs to a client's credential, since its holder has had it.
	ForAll Audience = "all"
	// ForAnybody is a response that the origin has given to an address without rights, such as the stranger's.
	ForAnybody Audience = "outsiders"
	// ForAddress is only for the clients with the address for which it was made. Those that name none count as one.
	ForAddress Audience = "address"
	// ForOneRequest is a response that forbids its reuse, and so may be a ticket. It is only compared with the next one for its address.
	ForOneRequest Audience = "request"
	// ForRevalidation is a web site's response that is not shareable. It only lets the origin answer the next visitor with 304.
	ForRevalidation Audience = "none"
)

// GoesByAddress reports whether each address has a response of its own.
func (a Audience) GoesByAddress() bool { return a == ForAddress || a == ForOneRequest }

// IsNobody reports whether no client gets the response unless the origin has just confirmed it.
func (a Audience) IsNobody() bool { return a == ForOneRequest || a == ForRevalidation }

// AudienceOf returns what [MarkAudience] has noted of a record.
func AudienceOf(rec *registry.Record) Audience {
	audience, _ := rec.Metadata.Get(audienceKey)
	if audience == "untried" { // as release 0.9 has stored content
		return ForAddress
	}
	return Audience(audience)
}

// addressesLine begins the line of Vary with which a record says that it was made for an address that a header has named. No client gets that line.
const addressesLine = "Edgecache-Address, "

// withoutAddressesLine returns the lines of a record's Vary that the origin has sent.
func withoutAddressesLine(vary string) string {
	ofOrigin, _, _ := strings.Cut(vary, addressesLine)
	return strings.TrimSuffix(ofOrigin, "\n")
}

// MarkAudience notes in the header for [Options.NewRecord] who may get the response to a request, and for which [Selection] that was made.
func (o *Options) MarkAudience(header http.Header, a Audience, request Fields) {
	header[audienceKey] = []string{string(a)}
	selection := SelectionOf(o.SelectedBy(header["Vary"], a), request)
	MarkSelection(header, selection)
	if !a.GoesByAddress() {
		return
	}
	if address := o.addressIn(request); address != selection {
		header[addressKey] = []string{address.text()}
	}
	if named := o.AddressesIn(request); named != nil {
		header["Vary"] = append(slices.Clip(header["Vary"]), addressesLine+strings.Join(named, ", "))
	}
}

// IsAddressed is [Head.Addressed] of a record, which may be nil.
func IsAddressed(rec *registry.Record) bool {
	if rec == nil {
		return false
	}
	vary, _ := rec.Metadata.Get("Vary")
	return strings.Contains(vary, addressesLine)
}

// addressKey has the digest of the address alone, if a record's selection covers further headers.
const addressKey = ":address"

// addressIn returns the selection that a request has by its address alone.
func (o *Options) addressIn(request Fields) Selection {
	return SelectionOf(o.SelectedBy(nil, ForAddress), request)
}

// addressOf returns the text of [Options.addressIn] for the request that has fetched a record.
func addressOf(rec *registry.Record) string {
	if text, marked := rec.Metadata.Get(addressKey); marked {
		return text
	}
	return cmp.Or(SelectionText(rec), Selection{}.text())
}

// SelectedBy returns the headers that keep the clients of a response apart, and which names lack.
func (o *Options) SelectedBy(vary []string, a Audience) []string {
	names := o.unkeyed(vary)
	if !a.GoesByAddress() {
		return names
	}
	if len(names) == 0 && !slices.ContainsFunc(o.Forward, isAddressName) {
		return addressHeaders
	}
	names = slices.Concat(names, slices.DeleteFunc(slices.Clone(addressHeaders), o.forwardsAddress))
	slices.Sort(names)
	return slices.Compact(names)
}

// HasHolder reports whether a request has a credential that only its holder can show, from whichever address. A handler's
// login is that of all its clients, and so may a cookie be, such as that of a consent banner.
func (o *Options) HasHolder(request Fields) bool {
	return slices.ContainsFunc(request, func(f Field) bool {
		_, header := MarkOf(f)
		return o.RoleOf(f) == RoleCredential && header.Name != "Cookie" && !request.Marked(MarkLogin, f.Name)
	})
}
