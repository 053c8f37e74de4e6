package web

import "strings"

// A Worker, and the origin behind it, trust some headers because Cloudflare sets them. So neither
// must get what a client has sent under these names.

// AddressHeaders have the client's address in each request to a Worker.
var AddressHeaders = [...]string{"Cf-Connecting-Ip", "X-Real-Ip"}

// ForWorker returns the header that a Worker gets when it asks for one with a canonical name, or "".
func ForWorker(name string) string {
	switch name {
	case "Cf-Connecting-Ip", "True-Client-Ip", "X-Real-Ip", "X-Forwarded-For":
		return HeaderClient
	case "Cf-Access-Jwt-Assertion", "Cf-Access-Client-Id", "Cf-Access-Client-Secret": // credentials, which it checks
		return name
	}
	if strings.HasPrefix(name, "Cf-") {
		return ""
	}
	return name
}
