package mirror

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"mime"
	"slices"
	"strconv"
	"strings"

	"github.com/edgecache/edgecache/internal/netio/headers"
	"github.com/edgecache/edgecache/registry"
)

// usualRanges is how many members Accept may have before naming a request allocates.
const usualRanges = 16

// usualAccepts has the pairs of names ready for what most clients send, because a browser's list is long to sort and to escape.
var usualAccepts = func() map[string]string {
	const page = "text/html,application/xhtml+xml,application/xml;q=0.9,"
	pairs := map[string]string{}
	for _, line := range []string{
		"*/*", "application/json", "application/json, text/plain, */*", "text/css,*/*;q=0.1",
		page + "*/*;q=0.8",
		page + "image/avif,image/webp,image/apng,*/*;q=0.8,application/signed-exchange;v=b3;q=0.7",
		"image/avif,image/webp,image/apng,image/svg+xml,image/*,*/*;q=0.8",
		"image/avif,image/webp,image/png,image/svg+xml,image/*;q=0.8,*/*;q=0.5",
	} {
		pairs[line] = string(appendRanges([]byte("#"), []string{line})[len("#"):])
	}
	return pairs
}()

// appendAccept appends to a name the pair for one or more lines of Accept.
func appendAccept(name []byte, lines []string) []byte {
	if pair, ok := usualAccepts[lines[0]]; ok && len(lines) == 1 {
		return append(appendSeparator(name), pair...)
	}
	return appendRanges(name, lines)
}

func appendRanges(name []byte, lines []string) []byte {
	return appendPair(name, "Accept", appendSet(make([]string, 0, usualRanges), lines))
}

// appendSet appends the members of lines to an empty slice, in the order of [sortRanges].
func appendSet(members, lines []string) []string {
	for _, line := range lines {
		members = appendMembers(members, line)
	}
	return sortRanges(members)
}

func appendMembers(dst []string, line string) []string {
	for line != "" {
		var member string
		if member, line = headers.CutMember(line); member != "" {
			dst = append(dst, member)
		}
	}
	return dst
}

// sortRanges makes a set of the members of Accept. Wildcards come last, because a fetch without a
// client sends this order, and some origins take the first member that fits. For that reason, too,
// the versions of one type keep their order.
func sortRanges(members []string) []string {
	slices.SortStableFunc(members, func(a, b string) int {
		return cmp.Or(strings.Count(a, "*")-strings.Count(b, "*"), compareWithoutDigits(a, b))
	})
	return slices.Compact(members)
}

func compareWithoutDigits(a, b string) int {
	skip := func(s string) string {
		for s != "" && '0' <= s[0] && s[0] <= '9' {
			s = s[1:]
		}
		return s
	}
	a, b = skip(a), skip(b)
	for a != "" && b != "" && a[0] == b[0] {
		a, b = skip(a[1:]), skip(b[1:])
	}
	return strings.Compare(a, b)
}

// TypeOf returns [variant.Stored.Type]. The charset does not count.
func TypeOf(rec *registry.Record) string {
	t := parseRange(rec.MediaType)
	return fmt.Sprint(Status(rec), " ", t.kind, "/", t.subtype, t.parameters)
}

// SameAccept reports whether the lines of two headers Accept have the same members.
func SameAccept(a, b []string) bool {
	var ours, theirs [usualRanges]string
	return slices.Equal(a, b) || slices.Equal(appendSet(ours[:0], a), appendSet(theirs[:0], b))
}

// A mediaRange is a member of Accept, or a Content-Type.
type mediaRange struct {
	kind, subtype string
	parameters    map[string]string // without q and charset
	quality       int               // its q in thousandths; 0: it is refused
}

const fullQuality = 1000

// parseRange makes of an invalid text a range that matches only itself.
func parseRange(text string) mediaRange {
	name, parameters, err := mime.ParseMediaType(text)
	if err != nil {
		name, _, _ = strings.Cut(strings.ToLower(text), ";")
		parameters = map[string]string{"": text}
	}
	r := mediaRange{parameters: parameters, quality: fullQuality}
	r.kind, r.subtype, _ = strings.Cut(name, "/")
	if q, err := strconv.ParseFloat(parameters["q"], 64); err == nil && q >= 0 && q < 1 {
		r.quality = int(math.Ceil(q * fullQuality))
	}
	delete(parameters, "q")
	delete(parameters, "charset")
	return r
}

func (r mediaRange) equal(other mediaRange) bool {
	return r.kind == other.kind && r.subtype == other.subtype && maps.Equal(r.parameters, other.parameters)
}

// These say how closely a range names a type.
const (
	matchNone = iota
	matchAny
	matchKind
	matchType
	matchParameters
)

func (r mediaRange) match(t mediaRange) int {
	for key, value := range r.parameters {
		if t.parameters[key] != value {
			return matchNone
		}
	}
	switch {
	case r.kind == "*":
		return matchAny
	case r.kind != t.kind:
		return matchNone
	case r.subtype == "*":
		return matchKind
	case r.subtype != t.subtype:
		return matchNone
	case len(r.parameters) == 0:
		return matchType
	}
	return matchParameters
}

// selects reports whether a range may choose a version or a form among responses of type t,
// as application/vnd.example.v2+json and application/json;version=2 do among those in JSON.
func (r mediaRange) selects(t mediaRange) bool {
	format := func(subtype string) string { return subtype[strings.LastIndexByte(subtype, '+')+1:] }
	switch vendor := strings.Contains(r.subtype, "."); {
	case r.quality == 0 || !vendor && len(r.parameters) == 0:
		return false
	case r.subtype == "*", r.subtype == "", vendor && !strings.Contains(r.subtype, "+"): // it leaves the format open
		return true
	}
	return format(r.subtype) == format(t.subtype)
}

// An accept is a parsed header Accept.
type accept []mediaRange

func parseAccept(value string) (a accept) {
	for member := range headers.Members(cmp.Or(value, "*/*")) {
		a = append(a, parseRange(member))
	}
	return a
}

// judge returns how closely the request names a type, and with which quality. The closest range decides.
func (a accept) judge(t mediaRange) (closest, quality int) {
	for _, r := range a {
		if m := r.match(t); m > closest {
			closest, quality = m, r.quality
		}
	}
	return closest, quality
}

// match returns how closely the request names a type that it accepts.
func (a accept) match(t mediaRange) int {
	if closest, quality := a.judge(t); quality > 0 {
		return closest
	}
	return matchNone
}

// Preference returns [variant.Stored.Preference]. Of two types with the same q, one that the
// request names comes before one that only a wildcard covers.
func (n *Negotiation) Preference(rec *registry.Record) int {
	closest, quality := parseAccept(n.shown.accept()).judge(parseRange(cmp.Or(rec.MediaType, "application/octet-stream")))
	return quality*matchParameters + min(closest, matchType)
}

func (a accept) selectors(t mediaRange) accept {
	return slices.DeleteFunc(slices.Clone(a), func(r mediaRange) bool { return !r.selects(t) })
}

// takes reports whether a request may have a response of type t that was made for another Accept.
// A wildcard is not enough if either request has asked for a version.
func (a accept) takes(t mediaRange, madeFor accept) bool {
	ours, theirs := a.selectors(t), madeFor.selectors(t)
	switch {
	case theirs.match(t) >= matchType: // the type says what was selected
		return ours.match(t) >= theirs.match(t)
	case len(theirs) > 0:
		return slices.EqualFunc(ours, theirs, mediaRange.equal)
	case len(ours) > 0:
		return a.match(t) >= matchType
	}
	return a.match(t) > matchNone
}

// follows reports whether a request may have a redirect that was made for another Accept. That
// has no type, and may lead to any version that the other has named, or else to the default one.
func (a accept) follows(madeFor accept) bool {
	ours, theirs := a.versions(), madeFor.versions()
	if len(theirs) == 0 {
		return len(ours) == 0
	}
	return !slices.ContainsFunc(theirs, func(r mediaRange) bool { return !slices.ContainsFunc(ours, r.equal) })
}

// versions returns the ranges that select among responses of their own format. Chrome names
// signed exchanges in each navigation.
func (a accept) versions() accept {
	return slices.DeleteFunc(slices.Clone(a), func(r mediaRange) bool { return !r.selects(r) || r.subtype == "signed-exchange" })
}
