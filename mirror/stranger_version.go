package mirror

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"net/http"
	"strconv"
	"strings"

	"github.com/edgecache/edgecache/mirror/variant"
	"github.com/edgecache/edgecache/registry"
)

// A person sees that a page is not their own, but a script cannot tell that of data, nor a browser of a redirect. So the
// stranger keeps these only if a visitor has got the same. The copy notes who that was, for all nodes and across restarts.

const versionKey = ":version"

// OtherVersion is the [Version] of a view that is neither data nor a redirect.
const OtherVersion = 2

// Version returns an odd number that is equal for equal data and for equal redirects. checksum is the CRC-32 of the unpacked
// body, which counts only without an ETag. Whoever forges it gains only that users get public data in an outage.
func Version(status int, h http.Header, checksum uint32) int {
	name := strings.TrimPrefix(h.Get("Etag"), "W/")
	if IsRedirect(status) {
		name = cmp.Or(h.Get("Location"), "nowhere")
	}
	if name != "" {
		checksum = crc32.ChecksumIEEE([]byte(name))
	}
	return int(checksum>>1 | 1)
}

// MarkVersion notes the [Version] of the stranger's response in the header for [Options.NewRecord], and returns who has
// got the same. held is the former copy, or nil.
func (e Command) MarkVersion(header http.Header, own int, held *registry.Record) variant.Likeness {
	former, likeness := versionIn(held)
	if former != own {
		likeness = variant.LikeNobodys
	}
	likeness = e.likenessTo(own, likeness)
	header[versionKey] = []string{fmt.Sprint(own, " ", likeness)}
	return likeness
}

// ComparesVersions reports whether the command's view is of data or of a redirect.
func (e Command) ComparesVersions() bool { return e.Version != 0 && e.Version != OtherVersion }

// Outdates reports whether the command's view contradicts what a stranger's copy notes, or adds to it. The copy may be nil.
func (e Command) Outdates(strangers *registry.Record) bool {
	if own, likeness := versionIn(strangers); own != 0 {
		return e.likenessTo(own, likeness) != likeness
	}
	isNoFileAnyMore := e.Size > 0 && KindOf(strangers) == variant.File
	return isNoFileAnyMore || MayHaveChanged(strangers, e.Size)
}

// likenessTo adds the command's view to what was known of a version.
func (e Command) likenessTo(version int, known variant.Likeness) variant.Likeness {
	switch same := e.Version == version; {
	case e.Version == 0:
		return known
	case same && e.Cookie:
		return variant.LikeUsers
	case same:
		return max(known, variant.LikeVisitors)
	case e.Cookie:
		return min(known, variant.LikeVisitors)
	}
	return variant.LikeNobodys
}

// versionIn is the reverse of [Command.MarkVersion]. rec may be nil.
func versionIn(rec *registry.Record) (version int, likeness variant.Likeness) {
	if rec == nil {
		return 0, variant.LikeNobodys
	}
	text, marked := rec.Metadata.Get(versionKey)
	if !marked {
		return 0, variant.LikeNobodys
	}
	first, second, _ := strings.Cut(text, " ")
	version, _ = strconv.Atoi(first) // what cannot be read stays 0
	like, _ := strconv.Atoi(second)
	return version, variant.Likeness(like)
}
