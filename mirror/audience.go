package mirror

import (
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
	ForAll       Audience = "all"       // it is shareable: it has a lifetime, and none of private, no-store and no-cache
	ForOutsiders Audience = "outsiders" // the origin has given the same to an outsider's address, and so anybody may have it
	ForAddress   Audience = "address"   // only the clients with the address for which it was made
	// ForAddressSoFar is ForAddress for content of which the origin has not yet said whether an outsider gets it.
	ForAddressSoFar Audience = "untried"
	// ForOneRequest is a response that forbids its reuse, and so may be a ticket. It is only compared with the next one for its address.
	ForOneRequest Audience = "request"
	// ForRevalidation is a web site's response that is not shareable. It only lets the origin answer the next visitor with 304.
	ForRevalidation Audience = "none"
)

// GoesByAddress reports whether each address has a response of its own.
func (a Audience) GoesByAddress() bool {
	return a == ForAddress || a == ForAddressSoFar || a == ForOneRequest
}

// IsNobody reports whether no client gets the response unless the origin has just confirmed it.
func (a Audience) IsNobody() bool { return a == ForOneRequest || a == ForRevalidation }

// AudienceOf returns what [MarkAudience] has noted of a record.
func AudienceOf(rec *registry.Record) Audience {
	audience, _ := rec.Metadata.Get(audienceKey)
	return Audience(audience)
}

// addressesLine begins the line of Vary with which a record tells the nodes of 0.8 that it goes by address. No client gets that line.
const addressesLine = "Edgecache-Address, "

// MarkAudience notes in the header for [Options.NewRecord] who may get the response to a request, and for which [Selection] that was made.
func (o *Options) MarkAudience(header http.Header, a Audience, request Fields) {
	header[audienceKey] = []string{string(a)}
	MarkSelection(header, SelectionOf(o.SelectedBy(header["Vary"], a), request))
	if named := o.AddressesIn(request); a.GoesByAddress() && named != nil {
		header["Vary"] = append(slices.Clip(header["Vary"]), addressesLine+strings.Join(named, ", "))
	}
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

// addressHeaders are those in which proxies name their client. They are sorted.
var addressHeaders = strings.Fields("Cf-Connecting-Ip Cf-Connecting-Ipv6 Cf-Pseudo-Ipv4 Client-Ip Cloudfront-Viewer-Address Do-Connecting-Ip " +
	"Fastly-Client-Ip Fastly-Temp-Xff Fly-Client-Ip Forwarded Incap-Client-Ip True-Client-Ip X-Appengine-User-Ip X-Azure-Clientip X-Azure-Socketip " +
	"X-Client-Ip X-Cluster-Client-Ip X-Envoy-External-Address X-Envoy-Internal X-Forwarded-Client-Ip X-Forwarded-For X-Nf-Client-Connection-Ip " +
	"X-Original-Forwarded-For X-Real-Ip X-Vercel-Forwarded-For")

func isAddressName(name string) bool {
	_, found := slices.BinarySearch(addressHeaders, name)
	return found
}

// forwardsAddress reports whether the operator has said that the origin does not answer by the address in a header.
// Options.Forward cannot name Forwarded, which also chooses links, so X-Forwarded-For stands for it.
func (o *Options) forwardsAddress(name string) bool {
	if name == "Forwarded" {
		name = "X-Forwarded-For"
	}
	return slices.Contains(o.Forward, name)
}

// AddressesIn returns the names of the headers in which a request names its client's address, apart from those in Options.Forward.
func (o *Options) AddressesIn(request Fields) (names []string) {
	for _, f := range request {
		if isAddressName(f.Name) && !o.forwardsAddress(f.Name) && !slices.Contains(names, f.Name) {
			names = append(names, f.Name)
		}
	}
	return names
}

// AsOutsiders returns a copy with [StrangersAddress] in place of the client's. To leave a header out would not
// do, because the origin then falls back on the node's address, which it may trust.
func (h Fields) AsOutsiders() Fields {
	outsiders := make(Fields, 0, len(h))
	for _, f := range h {
		switch {
		case f.Name == "X-Envoy-Internal":
			continue
		case f.Name == "Forwarded":
			f.Value = addressPair.ReplaceAllString(f.Value, "$1="+StrangersAddress)
		case isAddressName(f.Name):
			f.Value = StrangersAddress
		}
		outsiders = append(outsiders, f)
	}
	return outsiders
}

// withoutHarmless returns the fields of a request that is asked again for no client. It changes h.
func (o *Options) withoutHarmless(h Fields) Fields {
	keepsAddress := !o.HasStranger() // a fetch for a site adds the stranger's
	return slices.DeleteFunc(h, func(f Field) bool { return o.RoleOf(f) == RoleHarmless && !(keepsAddress && isAddressName(f.Name)) }).AsOutsiders()
}
