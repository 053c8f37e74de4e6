package mirror

import (
	"net/http"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/registry"
)

// leastPacked is the size below which gzip saves no packet.
const leastPacked = 1 << 10

// MarkNeverGzip notes in the header for [Options.NewRecord] that the origin sends these plain bytes also to clients with gzip.
func MarkNeverGzip(header http.Header) { header[gzipKey] = []string{"never"} }

// IsNeverGzip reports whether a record has the mark of [MarkNeverGzip].
func IsNeverGzip(rec *registry.Record) bool {
	mark, _ := rec.Metadata.Get(gzipKey)
	return mark == "never"
}

// LacksGzip reports whether a plain response is worth fetching once more, because the origin may pack it for a client with gzip. No
// 304 can tell that. If this errs, it costs one body, or the savings of gzip.
func (o *Options) LacksGzip(rec *registry.Record, h *Head) bool {
	name := rec.Key.Name
	isLong := len(rec.Document) >= leastPacked || h.Body.ID != ""
	if h.Status != http.StatusOK || !isLong || h.Get("Content-Encoding") != "" || IsNeverGzip(rec) {
		return false
	}
	if IsPlain(name) || IsPackage(name) || o.IsOfRegistry("/"+pathOfName(name)) {
		return false
	}
	mediaType := strings.ToLower(h.Get("Content-Type"))
	has := func(words ...string) bool {
		return slices.ContainsFunc(words, func(word string) bool { return strings.Contains(mediaType, word) })
	}
	// Many servers say Vary of all that they send, and nginx by default says it of nothing.
	return has("text/", "json", "/xml", "+xml", "yaml", "script", "wasm", "ttf", "otf") ||
		h.VariesBy("Accept-Encoding") && !has("image/", "audio/", "video/", "woff", "zip")
}
