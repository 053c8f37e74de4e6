package fetch

import (
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/netio/headers"
	"github.com/edgecache/edgecache/registry"
)

// EvidenceOf returns when the registry itself confirmed an answer that has just
// come with these headers, to a request that was sent at the given time. That is
// earlier if a cache in between says so, with Age (RFC 9111, section 4.2.3) and
// Cache-Status (RFC 9211). Date does not count, because the clocks may differ.
//
// A [Client] calls it for each answer. It is exported for adapters that make
// their requests in another way. For a long poll, sent is the present.
func EvidenceOf(h http.Header, sent time.Time) registry.Evidence {
	came := time.Now()
	age, known := ageOf(h)
	status := statusOf(h)
	e := registry.Evidence{Asked: sent, Stale: !known || status.stale, Partial: status.partial}
	switch {
	case status.forwarded && age <= came.Sub(sent) && !e.Stale:
		return e // the other node has asked its registry for this request
	case status.edgecache:
		age += time.Second // it rounds down
	case age == 0 && !e.Stale:
		return e
	}
	e.Asked, e.Relayed = sent.Add(-age), true
	switch left := freshnessOf(h).TTL; {
	case e.Stale, status.left < 0:
	case status.edgecache:
		e.Until = came.Add(max(status.left, time.Second))
	case left > 0:
		e.Until = sent.Add(left)
	}
	return e
}

// ageOf reads the header Age. known is false if it is there and cannot be read.
func ageOf(h http.Header) (age time.Duration, known bool) {
	first, _, _ := strings.Cut(h.Get("Age"), ",")
	if first == "" {
		return 0, true
	}
	return headers.DeltaSeconds(strings.Trim(first, " \t"))
}

// A cacheStatus is what the caches in between say of an answer.
type cacheStatus struct {
	edgecache bool          // one of them is a node of edgecache; the next two fields are of that
	forwarded bool          // it has asked its registry, and not a peer
	left      time.Duration // how much longer the answer is fresh there
	stale     bool
	partial   bool
}

// staleDetails are those with which a node of edgecache answers only if the
// answer is not fresh, or not whole.
const staleDetails = registry.DetailSWR | registry.DetailSIE | registry.DetailVerifyTimeout | registry.DetailInvalidated |
	registry.DetailEmptyUnconfirmed | registry.DetailDisk | registry.DetailUnsynced | registry.DetailPartial

func statusOf(h http.Header) (s cacheStatus) {
	for _, line := range h.Values("Cache-Status") {
		for _, member := range splitUnquoted(line, ',') {
			s.add(splitUnquoted(member, ';'))
		}
	}
	// Caches from before RFC 9111 warn of a stale answer with these codes.
	s.stale = s.stale || slices.ContainsFunc(h.Values("Warning"), func(w string) bool {
		return strings.HasPrefix(w, "110 ") || strings.HasPrefix(w, "111 ")
	})
	return s
}

// add adds what one cache says: its name, and then its parameters.
func (s *cacheStatus) add(member []string) {
	var left int64
	var details registry.Details
	forwarded := false
	for _, parameter := range member[1:] {
		switch name, value, _ := strings.Cut(parameter, "="); name {
		case "ttl":
			left, _ = strconv.ParseInt(value, 10, 32) // 0 if it is no number
		case "fwd":
			forwarded = true
		case "detail":
			for token := range strings.SplitSeq(strings.Trim(value, `"`), ", ") {
				if bit := slices.Index(registry.DetailNames[:], token); bit >= 0 {
					details |= 1 << bit
				}
			}
		}
	}
	// A node that says "there is none" has asked as far as it can, even if it keeps
	// that answer for no time.
	s.stale = s.stale || left < 0 && details&registry.DetailNegative == 0
	if member[0] == "edgecache" {
		s.edgecache, s.left = true, time.Duration(left)*time.Second
		s.forwarded = forwarded && details&registry.DetailPeer == 0
		s.stale = s.stale || details&staleDetails != 0
		s.partial = s.partial || details&registry.DetailPartial != 0
	}
}

// splitUnquoted splits s at each separator outside of quotes, and trims the
// parts. There is at least one.
func splitUnquoted(s string, separator byte) (parts []string) {
	begin, quoted := 0, false
	for i := 0; i < len(s); i++ {
		switch {
		case s[i] == '\\' && quoted:
			i++
		case s[i] == '"':
			quoted = !quoted
		case s[i] == separator && !quoted:
			parts, begin = append(parts, strings.TrimSpace(s[begin:i])), i+1
		}
	}
	return append(parts, strings.TrimSpace(s[begin:]))
}
