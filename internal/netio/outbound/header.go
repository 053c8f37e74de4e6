package outbound

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"golang.org/x/net/http/httpguts"
)

// HeaderValue returns a text without the line breaks at its end, which a YAML
// block or a variable made by echo has, and no header can carry. It reports false
// if nothing else is there, or if the rest is no valid value of a header.
func HeaderValue(text string) (string, bool) {
	value := strings.TrimRight(text, "\r\n")
	return value, httpguts.ValidHeaderFieldValue(value) && (value != "" || text == "")
}

// CheckHeader returns the mistake in an entry of the key `headers`. refused are
// the canonical names of headers that the client must set itself.
func CheckHeader(name, value string, refused ...string) error {
	switch _, valid := HeaderValue(value); {
	case slices.Contains(refused, http.CanonicalHeaderKey(name)):
		return fmt.Errorf("headers: %s cannot be set", name)
	case !httpguts.ValidHeaderFieldName(name):
		return fmt.Errorf("headers: %q is not the name of a header", name)
	case !valid:
		return fmt.Errorf("headers: the value of %s has a control character; one line expected", name)
	}
	return nil
}

// Authorize sets headers that have passed [CheckHeader], and the bearer token
// unless it is "".
func Authorize(h http.Header, headers map[string]string, token string) {
	for name, text := range headers {
		value, _ := HeaderValue(text)
		h.Set(name, value)
	}
	if token != "" {
		h.Set("Authorization", "Bearer "+token)
	}
}
