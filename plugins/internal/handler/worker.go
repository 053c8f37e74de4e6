package handler

import (
	"strings"

	"github.com/edgecache/edgecache/internal/plugin/web"
)

// forWorker returns the header that a Worker gets when it asks for one, or "". It trusts some
// because Cloudflare sets them, so it must not read what a client has sent under these names.
func forWorker(name string) string {
	switch name {
	case "Cf-Connecting-Ip", "True-Client-Ip", "X-Real-Ip":
		return web.HeaderClient
	case "Cf-Access-Jwt-Assertion", "Cf-Access-Client-Id", "Cf-Access-Client-Secret": // credentials, which it checks
		return name
	}
	if strings.HasPrefix(name, "Cf-") {
		return ""
	}
	return name
}
