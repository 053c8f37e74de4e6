package server

import (
	"encoding/base64"
	"encoding/hex"
	"net/http"
	"regexp"
	"strings"

	"github.com/edgecache/edgecache/registry"
)

// A validator tells only the versions of one URL apart. A handler may answer with another URL each time, whose
// response may be older, or have the same ETag. So such a result has no date, and its ETag names the URL.

var viaMark = regexp.MustCompile(`~via[0-9a-f]{16}"`)

// setValidators makes those of a result change with its body, which is its own, or else that of an input or the request.
func (a *asker) setValidators(h http.Header, own *registry.Record, from *input) {
	if own != nil && h["Etag"] == nil {
		h.Set("Etag", tagOf(own.Document))
	}
	if from == nil || from.order.mirror == a.server.name && from.order.target == a.target {
		return
	}
	tag, date := h.Get("Etag"), h.Get("Last-Modified")
	if tag == "" && date != "" {
		tag = tagOf([]byte(date))
	}
	delete(h, "Last-Modified")
	delete(h, "Etag")
	if open, quoted := strings.CutSuffix(tag, `"`); quoted {
		url := keyOf(appendText(appendText(nil, from.order.mirror), from.order.target))
		h.Set("Etag", open+"~via"+hex.EncodeToString(url[:8])+`"`)
	}
}

func tagOf(body []byte) string {
	sum := keyOf(body)
	return `"` + base64.RawURLEncoding.EncodeToString(sum[:15]) + `"`
}

// withoutVia returns the condition of a write with the origin's own ETags.
func withoutVia(condition string) string { return viaMark.ReplaceAllString(condition, `"`) }
