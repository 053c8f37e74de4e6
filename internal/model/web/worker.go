package web

import (
	"net/http"
	"strings"
)

// A Worker, and the origin behind it, trust some headers because Cloudflare sets them. So neither
// must get what a client has sent under these names.

// AddressHeaders have the client's address in each request to a Worker.
var AddressHeaders = [...]string{"Cf-Connecting-Ip", "X-Real-Ip"}

// CloudflareFields has the fields of request.cf by which a Worker may decide, each with the header in which Cloudflare tells
// it to an origin, or "". A Worker gets those headers only from a trusted proxy.
var CloudflareFields = map[string]string{
	"country": "cf-ipcountry", "continent": "cf-ipcontinent", "city": "cf-ipcity", "latitude": "cf-iplatitude", "longitude": "cf-iplongitude",
	"region": "cf-region", "regionCode": "cf-region-code", "metroCode": "cf-metro-code", "postalCode": "cf-postal-code", "timezone": "cf-timezone",
	"asn": "", "asOrganization": "", "botManagement": "", "clientTrustScore": "", "colo": "", "httpProtocol": "", "isEUCountry": "",
	"tlsCipher": "", "tlsClientAuth": "", "tlsVersion": "", "verifiedBotCategory": "",
}

var locationHeaders = func() map[string]bool {
	all := map[string]bool{}
	for _, header := range CloudflareFields {
		all[http.CanonicalHeaderKey(header)] = header != ""
	}
	return all
}()

// IsLocation reports whether a canonical name is that of a header in [CloudflareFields].
func IsLocation(name string) bool { return locationHeaders[name] }

// ForWorker returns the header that a Worker gets when it asks for one with a canonical name, or "".
func ForWorker(name string) string {
	switch name {
	case "Cf-Connecting-Ip", "True-Client-Ip", "X-Real-Ip", "X-Forwarded-For":
		return HeaderClient
	case "Cf-Access-Jwt-Assertion", "Cf-Access-Client-Id", "Cf-Access-Client-Secret": // credentials, which it checks
		return name
	}
	if strings.HasPrefix(name, "Cf-") && !IsLocation(name) {
		return ""
	}
	return name
}
