package simulation

import (
	"net/http"
	"time"
)

// This is the model of a web site's mirror. It knows what the origin has sent and what visitors have got,
// and nothing of keys, nodes, or the way by which a response has come.

// A history is what the model knows of a URL on one host.
type history struct {
	sent    map[response]time.Time // when the origin has last sent or confirmed each
	ended   int                    // the versions below this are withdrawn or purged
	removed bool                   // the URL has at some time had no page
	owed    map[visitor]bool       // who must get the page in an outage
	spent   bool                   // the stranger has asked although the URL might work only once
}

// transit is how long a response may be under way between nodes.
const transit = time.Second

// brokenRule returns the rule that forbids a response, or "". asked and ended are the time and
// history.ended when the request began.
func (p *page) brokenRule(v visitor, got response, asked time.Time, ended int, originFails bool) string {
	isPage, live := got.status == http.StatusOK, p.responseTo(v)
	mayBeReused := asked.Sub(p.sent[got]) <= p.reusable+transit // that holds for a refusal too
	switch {
	// At any time.
	case !got.failed() && got.url != live.url:
		return "nobody gets the response of another host or path"
	case got.owner != "" && got.owner != live.owner:
		return "nobody gets what was made for another"
	case isPage && got.version < ended:
		return "a page that was withdrawn or purged never returns"
	case p.spent:
		return "the stranger repeats no URL without a public link"
	case v.token != "" && !got.failed() && got != live:
		return "only the origin answers a token"

	// In an outage, any age and any language are better than an error.
	case originFails && p.owed[v] && !isPage && !mayBeReused:
		return "who has seen a page gets it in an outage, at any node"
	case originFails:

	// While the origin works.
	case v.isUnwelcome() && (p.private || p.reusable == 0 || v.cookie != "") && got.status != live.status:
		return "no copy without a TTL replaces what the origin says to one visitor alone"
	case v.isUnwelcome():
	case got.failed():
		return "no request fails while the origin works"
	case (v.user() != "" || p.private) && got != live:
		return "users, and the visitors of a private page, get their own"
	case isPage && p.translated && got.language != v.language:
		return "visitors get their own language"
	case !mayBeReused:
		return "a response is reused only as long as its headers allow"
	}
	return ""
}

// noteSent takes each answer of the origin, whether or not a visitor waits for it.
func (p *page) noteSent(v visitor, r response) {
	p.sent[r] = time.Now()
	if v.isStranger() { // a shared entry may have it check a refusal
		p.spent = p.spent || p.unlinked && p.reusable == 0
	}
	if r.status != http.StatusOK && !v.isStranger() && !v.isUnwelcome() {
		p.ended = r.version
	}
}

// noteViewed takes what a visitor has got from a working origin. The stranger rests after a refusal, so
// a page that has come back is owed only to those who share an entry. So is one without a link.
func (p *page) noteViewed(v visitor, got response) {
	needsStranger := p.reusable == 0 || v.cookie != ""
	if got.status == http.StatusOK && got.version == p.version && v.token == "" && !v.isUnwelcome() && !(needsStranger && (p.removed || p.unlinked)) {
		p.owed[v] = true
	}
}

// change gives the URL a new version, which may be a refusal.
func (p *page) change(status int) {
	p.status = status
	p.version++
	if status != http.StatusOK {
		p.removed = true
		clear(p.owed)
	}
}

// notePurged follows a change and a hard invalidation.
func (p *page) notePurged() {
	p.ended = p.version
	clear(p.owed)
}
