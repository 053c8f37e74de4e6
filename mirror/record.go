package mirror

import (
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/netio/headers"
	"github.com/edgecache/edgecache/registry"
)

// A record has the body in Document, and each header in Metadata, with "\n" between
// its lines. These further keys are no names of headers. All of that is on disk.
const (
	statusKey   = ":status"
	ageKey      = ":age"   // in seconds
	fromKey     = ":from"  // Options.Provenance
	underKey    = ":under" // see [MarkSettings]
	whyKey      = ":why"   // only of a marker, and beside bodyKey or selectionKey
	bodyKey     = ":body"  // see [WithBody]
	gzipKey     = ":gzip"  // see [MarkAlwaysGzip] and [MarkNeverGzip]
	tookKey     = ":took"  // see [MarkSlow]
	took304Key  = ":took304"
	soleKey     = ":sole"     // see [MarkSoleUser]
	lastKey     = ":last"     // see [MarkLastCopy]
	strangerKey = ":stranger" // see [MarkStrangersCopy]
	audienceKey = ":for"      // see [Options.MarkAudience]
	loginKey    = ":login"    // see [Logins.Mark]
	lengthKey   = ":length"   // see [MarkBodiless]
	awayKey     = ":away"     // see [MarkRedirected] and [Moved]
)

// A Reason says why a response is not shared.
type Reason string

// These are the reasons.
const (
	ReasonPrivate    Reason = "private" // private, no-store, or a cookie that may be a session
	ReasonRequest    Reason = "request" // only the origin can answer
	ReasonVary       Reason = "vary"    // Vary has *, or has grown in a 304
	ReasonStatus     Reason = "status"  // a status such as 401 without a TTL, or a redirect past the mirror
	ReasonStream     Reason = "stream"  // an event stream, or a body whose end nothing marks
	ReasonSize       Reason = "size"    // above Options.MaxBody or the room on the disk, or too many tags
	ReasonKeepStored Reason = "doubt"   // it says nothing against the stored response, as a maintenance page does not
	ReasonForeign    Reason = "foreign" // the record is of another origin or credential, or is no response
)

// markerTTL is how long requests pass before the next one tries to store a response.
const markerTTL = 10 * time.Second

// NewRecord returns the record of a response that had this age when it came. The
// header must have been through [EndToEnd].
func (o *Options) NewRecord(name string, status int, header http.Header, body []byte, age time.Duration) *registry.Record {
	meta := append(make(registry.Metadata, 0, len(header)+4), registry.Pair{Key: fromKey, Value: o.Provenance})
	if age >= time.Second {
		meta = append(meta, registry.Pair{Key: ageKey, Value: strconv.FormatInt(int64(age/time.Second), 10)})
	}
	for key, lines := range header {
		if key != "Age" && key != "Set-Cookie" {
			meta = append(meta, registry.Pair{Key: key, Value: strings.Join(lines, "\n")})
		}
	}
	return &registry.Record{Key: registry.Key{Name: name}, Metadata: withContent(meta, statusKey, statusText(status)), Document: body,
		MediaType: header.Get("Content-Type"), Tags: Tags(header)}
}

// statusText does not allocate for the usual status.
func statusText(status int) string {
	if status == http.StatusOK {
		return "200"
	}
	return strconv.Itoa(status)
}

// MarkAlwaysGzip notes in the header for [Options.NewRecord] that the origin sends these packed
// bytes also to clients without gzip, as object stores do.
func MarkAlwaysGzip(header http.Header) { header[gzipKey] = []string{"always"} }

// MarkBodiless notes in the header for [Options.NewRecord] that the response answers a HEAD, and which length it has announced.
func MarkBodiless(header http.Header, length int64) {
	header[lengthKey] = []string{strconv.FormatInt(length, 10)}
}

// MarkLastCopy notes in the header for [Options.NewRecord] that only the rule's key `content` has the response stored.
func MarkLastCopy(header http.Header) { header[lastKey] = []string{"content"} }

// IsLastCopy reports whether a record has the mark of [MarkLastCopy].
func IsLastCopy(rec *registry.Record) bool {
	_, marked := rec.Metadata.Get(lastKey)
	return marked
}

// HitForPass returns a marker: the record which says that requests of a name must pass.
func HitForPass(name string, why Reason) *registry.Record {
	marker := &registry.Record{Key: registry.Key{Name: name}, Metadata: registry.Metadata{{Key: whyKey, Value: string(why)}}}
	if why != ReasonKeepStored { // the very next response may be the content
		marker.Wishes.TTL = markerTTL
	}
	return marker
}

// KeepStored returns the marker for an answer that no node stores, see [Spares].
func KeepStored(name string) *registry.Record { return HitForPass(name, ReasonKeepStored) }

// Why returns the reason of a marker.
func Why(marker *registry.Record) Reason {
	why, _ := marker.Metadata.Get(whyKey)
	return Reason(why)
}

// Status returns the status of a record's response, or 0 for a marker.
func Status(rec *registry.Record) int {
	text, ok := content(rec, statusKey)
	if !ok {
		text, _ = bodyOf(rec)
	}
	if len(text) != 3 {
		return 0
	}
	if status, err := strconv.Atoi(text); err == nil && status >= 200 {
		return status
	}
	return 0
}

// IsConfidential reports whether a record has a response that the origin calls private.
func IsConfidential(rec *registry.Record) bool {
	directives, _ := rec.Metadata.Get("Cache-Control")
	var said headers.CacheControl
	for line := range strings.SplitSeq(directives, "\n") {
		said.Add(line)
	}
	return said.Private
}

// IsNegative reports whether a record is a marker, or a response without content.
func IsNegative(rec *registry.Record) bool { return Status(rec) == 0 || refuses(rec) }

// IsFailure reports whether a status says that the origin cannot answer just now. That
// includes the statuses that CDNs have made up for a server behind them.
func IsFailure(status int) bool {
	return status == http.StatusRequestTimeout || status == http.StatusTooManyRequests || status >= 500 && status != http.StatusNotImplemented
}

// Fails reports whether a response from a source is a part of an outage, and so says nothing about its URL.
// Besides a status of [IsFailure], that is a spent quota, or a 401 for the node's own login.
func Fails(resp *http.Response) bool {
	body, marked := resp.Body.(interface{ TellsOfOutage() bool })
	return IsFailure(headers.Status(resp)) || marked && body.TellsOfOutage()
}

// MediaType returns the Content-Type without its parameters, in lower case.
func MediaType(h http.Header) string {
	name, _, _ := strings.Cut(h.Get("Content-Type"), ";")
	return strings.ToLower(strings.TrimSpace(name))
}

// IsGzip reports whether a response is packed with gzip, and with nothing else.
func IsGzip(response http.Header) bool { return isGzip(response["Content-Encoding"]) }

func isGzip(codings []string) bool {
	return len(codings) == 1 && (strings.EqualFold(codings[0], "gzip") || strings.EqualFold(codings[0], "x-gzip"))
}
