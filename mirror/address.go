package mirror

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/netio/allowlist"
)

// An origin believes its proxy's word on a client's address, and without that word it falls back on the node's own
// address, which it may trust. So a request for which the node knows no true address gets one without rights.
//
// Both defaults are ordinary addresses, because libraries take each reserved network for a private one. They lie in the
// anycast networks of two root name servers, so no client has them. A ban of one, or of its network, spares the other.
const (
	DefaultStrangerAddress = "193.0.14.200"
	DefaultUnknownAddress  = "199.7.83.200"
)

// AddressOfStranger returns the address that the origin gets in the stranger's requests.
func (o *Options) AddressOfStranger() string {
	return cmp.Or(o.StrangerAddress, DefaultStrangerAddress)
}

// AddressOfUnknown returns the address that the origin gets for the clients of a proxy that the node does not trust.
func (o *Options) AddressOfUnknown() string { return cmp.Or(o.UnknownAddress, DefaultUnknownAddress) }

func (o *Options) checkStandIns() error {
	stranger, strangerErr := parseStandIn("stranger_address", o.AddressOfStranger())
	unknown, unknownErr := parseStandIn("unknown_address", o.AddressOfUnknown())
	if err := errors.Join(strangerErr, unknownErr); err != nil {
		return err
	}
	if stranger == unknown {
		return errors.New("unknown_address: it is the stranger's too, so a ban of one would hit both; two addresses expected")
	}
	return nil
}

func parseStandIn(key, text string) (netip.Addr, error) {
	address, err := netip.ParseAddr(text)
	if err != nil || !allowlist.IsPublic(address) || address.Zone() != "" {
		return address, fmt.Errorf("%s: %q: one public address expected, to which the origin gives no rights", key, text)
	}
	return address, nil
}

// addressHeaders are those in which proxies name their client, and which names lack. They are sorted.
var addressHeaders = strings.Fields("Cf-Connecting-Ip Cf-Connecting-Ipv6 Cf-Pseudo-Ipv4 Client-Ip Cloudfront-Viewer-Address Do-Connecting-Ip " +
	"Fastly-Client-Ip Fastly-Temp-Xff Fly-Client-Ip Forwarded Incap-Client-Ip True-Client-Ip X-Appengine-User-Ip X-Azure-Clientip X-Azure-Socketip " +
	"X-Client-Ip X-Cluster-Client-Ip X-Envoy-External-Address X-Envoy-Internal X-Forwarded-Client-Ip X-Forwarded-For X-Nf-Client-Connection-Ip " +
	"X-Original-Forwarded-For X-Real-Ip X-Vercel-Forwarded-For")

// keyedAddressHeaders name a client too, but are a part of the name like any unknown header.
var keyedAddressHeaders = setOf("Forwarded-For Remote-Addr X-Forwarded X-Original-For X-Originating-Ip X-Proxyuser-Ip X-Remote-Addr X-Remote-Ip")

func isAddressName(name string) bool {
	_, found := slices.BinarySearch(addressHeaders, name)
	return found
}

// claimsAddress reports whether an application may take a header for its proxy's word on the client's address.
// To CGI, PHP and WSGI, X_Real_Ip is the same as X-Real-Ip.
func claimsAddress(name string) bool {
	if strings.Contains(name, "_") {
		name = http.CanonicalHeaderKey(strings.ReplaceAll(name, "_", "-"))
	}
	return isAddressName(name) || keyedAddressHeaders[name]
}

var (
	forPair     = regexp.MustCompile(`(?i)\bfor=`)
	addressPair = regexp.MustCompile(`(?i)\b(for|by)=[^,;]*`)
	httpsPair   = regexp.MustCompile(`(?i)\bproto="?https\b`)
)

// NameClient reports whether a header says for which client a request is made.
func (h Fields) NameClient() bool {
	for _, f := range h {
		if NamesClient(f) {
			return true
		}
	}
	return false
}

// NamesClient reports whether a header, whose name is canonical, says for which client a request is made.
func NamesClient(f Field) bool {
	return traitsOf(f.Name, traitClaimsAddress) != 0 && (f.Name != "Forwarded" || forPair.MatchString(f.Value))
}

// MayHideClient reports whether the client of a request is unknown if the request names one. That holds on all ports.
// The sender is the node's peer, or whom the trusted proxies in front name. isFirstHop says that they name nobody before it.
//
// A private sender that names a client is probably a balancer, whose own address has the rights of the office.
// But anybody could make up its claim. So origins, registries, filters and guards get neither.
func MayHideClient(sender netip.Addr, isFirstHop bool) bool {
	return !isFirstHop && !allowlist.IsPublic(sender)
}

// WithClient puts an address in place of each that the headers name. To leave a header out would not do, because
// the origin then falls back on the node's address. It changes h, and allocates only for Forwarded.
func (h Fields) WithClient(address string) Fields {
	kept := h[:0]
	for _, f := range h {
		switch {
		case traitsOf(f.Name, traitClaimsAddress) == 0:
		case f.Name == "X-Envoy-Internal": // it has no address, and says that the client is an insider
			continue
		case f.Name == "Forwarded":
			f.Value = withForwardedClient(f.Value, address)
		case kept.Has(f.Name):
			continue
		default:
			f.Value = address
		}
		kept = append(kept, f)
	}
	return kept
}

// withForwardedClient is [Fields.WithClient] for a value of Forwarded (RFC 7239).
func withForwardedClient(forwarded, address string) string {
	return addressPair.ReplaceAllString(forwarded, "${1}="+ForwardedNode(address))
}

// ForwardedNode returns an address as the header Forwarded spells it.
func ForwardedNode(address string) string {
	if strings.Contains(address, ":") {
		return `"[` + address + `]"`
	}
	return address
}

// withoutForwardedHost returns only the client and the scheme of a value of Forwarded.
func withoutForwardedHost(forwarded string) string {
	var pairs []string
	if at := forPair.FindStringIndex(forwarded); at != nil {
		pairs = append(pairs, addressPair.FindString(forwarded[at[0]:]))
	}
	if httpsPair.MatchString(forwarded) {
		pairs = append(pairs, "proto=https")
	}
	return strings.Join(pairs, ";")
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
