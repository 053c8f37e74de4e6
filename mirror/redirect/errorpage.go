package redirect

import (
	"net/http"

	"github.com/edgecache/edgecache/mirror"
)

// showErrorPage tells a visitor that the site is unavailable, and its operator why.
func showErrorPage(w http.ResponseWriter, reason string) {
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.Header().Set("Proxy-Status", mirror.ProxyStatus(reason))
	w.WriteHeader(http.StatusServiceUnavailable)
	_, _ = w.Write(mirror.PlainErrorPage(http.StatusServiceUnavailable)) // the client may be gone
}
