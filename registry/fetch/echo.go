package fetch

import (
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/netio/outbound"
)

// withoutSecrets hides the request's credentials in a registry's answer,
// because some registries repeat a key that they refuse.
func withoutSecrets(said []byte, r *Request, req *http.Request, a address) []byte {
	var secrets []string
	for name, values := range req.Header {
		if _, harmless := r.Header[name]; !harmless {
			for _, v := range values {
				secrets = append(append(secrets, v), outbound.HeaderParts(name, v)...)
			}
		}
	}
	if a.user != nil {
		password, _ := a.user.Password()
		secrets = append(secrets, password, a.user.Username())
	}
	if _, query, asks := strings.Cut(r.Path, "?"); asks {
		values, _ := url.ParseQuery(query) // a part of the query that cannot be read was not sent either
		for _, list := range values {
			secrets = append(secrets, list...)
		}
	}
	for _, list := range r.Form {
		secrets = append(secrets, list...)
	}
	secrets = slices.DeleteFunc(secrets, func(s string) bool { return s == r.Name })
	return []byte(outbound.WithoutEcho(string(said), secrets))
}
