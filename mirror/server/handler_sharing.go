package server

import (
	"encoding/base64"
	"encoding/hex"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/netio/headers"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// Browsers and caches in front of the mirror cannot know what a handler has read. So its result tells them.

// ofSharedCaches are the headers that some shared caches prefer to Cache-Control.
var ofSharedCaches = []string{"Cdn-Cache-Control", "Surrogate-Control"}

// limitFreshness lets a result be fresh for no longer than any of its inputs, unless the handler has chosen
// a time itself. derived says that nothing but the inputs can outdate it.
func limitFreshness(h http.Header, inputs []*input, derived bool) {
	said := h["Cache-Control"]
	copied := len(inputs) > 1 && isCopied(inputs, "Cache-Control", said)
	silent := len(inputs) > 0 && said == nil && h["Expires"] == nil
	if !copied && !(silent && derived) {
		return
	}
	least := headers.MaxDelta
	for _, in := range inputs {
		cc := headers.ParseCacheControl(in.Header["Cache-Control"])
		if least = min(least, cc.MaxAge.Value); cc.NoCache {
			least = 0
		}
		if cc.SMaxAge.Present {
			least = min(least, cc.SMaxAge.Value)
		}
	}
	for _, name := range ofSharedCaches {
		if isCopied(inputs, name, h[name]) {
			delete(h, name)
		}
	}
	h.Set("Cache-Control", "max-age="+strconv.Itoa(int(least/time.Second)))
}

// limitSharing makes a result vary by what was read of the request, and private if anything that was read is.
func (k *call) limitSharing(h http.Header, trace []read) {
	var private, noStore bool
	for _, one := range trace {
		switch in := one.input; {
		case isOfNode(one.header):
			private = true
		case one.header != "":
			addVary(h, one.header)
			private = private || k.hasCredentialIn(one.header)
		case in != nil:
			cc := headers.ParseCacheControl(in.Header["Cache-Control"])
			personal := in.private || cc.Private || in.Header["Set-Cookie"] != nil
			private, noStore = private || personal, noStore || cc.NoStore
			in.inheritVary(h)
		}
	}
	if private || noStore {
		forbidSharing(h, private, noStore)
	}
}

func (k *call) hasCredentialIn(name string) bool {
	return slices.ContainsFunc(k.fields, func(f mirror.Field) bool {
		return (name == allHeaders || f.Name == name) && k.setup.RoleOf(f) == mirror.RoleCredential
	})
}

// inheritVary adds the client's headers by which an input varies.
func (in *input) inheritVary(h http.Header) {
	if !in.order.inherits {
		return
	}
	for name := range headers.Members(in.Header["Vary"]...) {
		if name = http.CanonicalHeaderKey(name); name != "Accept-Encoding" && !slices.Contains(in.order.replaced, name) {
			addVary(h, name)
		}
	}
}

func addVary(h http.Header, name string) {
	for member := range headers.Members(h["Vary"]...) {
		if sameName(member, name) {
			return
		}
	}
	h.Set("Vary", strings.Join(append(slices.Clip(h["Vary"]), name), ", "))
}

func forbidSharing(h http.Header, private, noStore bool) {
	var kept []string
	for member := range headers.Members(h["Cache-Control"]...) {
		switch name, _, _ := strings.Cut(strings.ToLower(member), "="); name {
		case "public", "s-maxage":
		case "private":
			private = true
		case "no-store":
			noStore = true
		default:
			kept = append(kept, member)
		}
	}
	if private {
		kept = append(kept, "private")
	}
	if noStore {
		kept = append(kept, "no-store")
	}
	h.Set("Cache-Control", strings.Join(kept, ", "))
	for _, name := range ofSharedCaches {
		delete(h, name)
	}
}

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
