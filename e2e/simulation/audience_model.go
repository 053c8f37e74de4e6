package simulation

import (
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/mirror"
)

// This is the model of who gets what: an outage may make an answer old, but it never changes who gets that
// answer. The model knows what the origin has sent and what clients have got, and nothing of keys or nodes.

// A deployment is what the operator has written.
type deployment struct {
	profile     string
	ttl         time.Duration
	grace       time.Duration // stale_while_revalidate
	unlisted    bool          // http.trusted_proxies lacks the balancer
	anyAddress  bool          // forward names X-Forwarded-For
	credentials bool          // credentials is private
	logsIn      bool          // the node has a token for the origin
}

func (d deployment) isSite() bool { return d.profile == "site" }

func (d deployment) hasPackages() bool { return d.profile == "npm" || d.profile == "downloads" }

// hasCredential reports whether a client has one of its own.
func (d deployment) hasCredential(c client) bool { return c.cookie+c.token != "" && !d.logsIn }

// seen returns a client as the origin must see it. A balancer that is not listed has the office's address, and
// anybody could make up its word. So its clients are all one, who has no rights.
func (d deployment) seen(c client) client {
	if d.unlisted {
		c.address = mirror.DefaultUnknownAddress
	}
	return c
}

// hasHolder reports whether a client's entries follow its credential to any address. Many clients may have one cookie.
func (d deployment) hasHolder(c client) bool { return c.token != "" && !d.logsIn }

// The evidence is what the model knows of a resource.
type evidence struct {
	sent    []sending
	taken   map[int]bool    // the tickets that a client has got
	refused map[client]int  // the newest edition of which the node has learned that it refuses the client
	owed    map[client]bool // who must get content in an outage
	doubted bool            // a client has got no content, or has deleted or purged it
	failed  bool            // a broken rule has been reported
}

// A sending is a reply that the origin has sent or confirmed.
type sending struct {
	to client
	reply
	at time.Time
}

// A reading is one request of a client, and its result.
type reading struct {
	client
	got     reply
	asked   time.Time
	outage  bool // the origin has failed at some time during the request
	revoked bool // the node had passed on a 401 for the token before
}

func (r *resource) says(directives ...string) bool {
	return slices.ContainsFunc(strings.Split(r.cacheControl, ", "), func(d string) bool { return slices.Contains(directives, d) })
}

func (r *resource) forbidsReuse() bool {
	return r.says("private", "no-store", "no-cache", "must-revalidate")
}

func (r *resource) maxAge() time.Duration {
	_, seconds, _ := strings.Cut(r.cacheControl, "max-age=")
	age, _ := time.ParseDuration(seconds + "s") // without the directive it is 0
	return age
}

func (d deployment) isShareable(r *resource) bool {
	return max(r.maxAge(), d.ttl) > 0 && !r.says("private", "no-store", "no-cache")
}

// goesByAddress reports whether each address has its own entry of what a client gets, unless Vary says so anyway.
func (d deployment) goesByAddress(r *resource, c client) bool {
	return !d.isShareable(r) && !d.anyAddress && !d.hasHolder(c)
}

// lifetime returns how long a response may be reused while the origin works.
func (d deployment) lifetime(r *resource) time.Duration {
	return max(r.maxAge(), d.ttl)
}

// brokenRule returns the rule that forbids what a client has got, or "".
func (d deployment) brokenRule(r *resource, read reading) string {
	got, live := read.got, r.replyTo(read.client, r.latest())
	sent := func(fits func(sending) bool) bool {
		return slices.ContainsFunc(r.sent, func(s sending) bool { return s.reply == got && fits(s) })
	}
	switch {
	case !got.isContent() && read.revoked:
	case !got.isContent() && read.outage && r.owed[read.client]:
		return "what one client has fetched outlasts an outage for all who may have it"
	case !got.isContent() && !read.outage && got.Status >= http.StatusInternalServerError:
		return "no request fails while the origin works"
	case !got.isContent() && !read.outage && got.Status != live.Status && !sent(func(s sending) bool { return d.mayCross(r, s.to, read) }):
		return "nobody gets another's refusal while the origin works"
	case !got.isContent():
	case got.Path != r.path:
		return "nobody gets the response of another path"
	case read.revoked:
		return "a 401 ends the entries of its credential"
	case got.Edition < r.refused[read.client]:
		return "what the origin has removed or locked does not return"
	case got.Ticket > 0 && !sent(func(s sending) bool { return d.mayHaveTicket(r, s, read) }):
		return "a ticket is served once, to the client that has asked for it"
	case got.Ticket == 0 && got != r.replyTo(read.client, got.Edition) && !sent(func(s sending) bool { return d.mayCross(r, s.to, read) }):
		return "an answer reaches another client only on the origin's word"
	case !read.outage && !sent(func(s sending) bool { return read.asked.Sub(s.at) <= d.lifetime(r)+d.grace+transit }):
		return "a working origin is asked once the lifetime has ended"
	}
	return ""
}

// mayCross reports whether a reader may have what was made for a client, although the origin has something else for that reader.
func (d deployment) mayCross(r *resource, from client, read reading) bool {
	to := read.client
	if d.isSite() && read.outage && from.cookie == "" { // any visitor could ask without these
		if to.cookie = ""; from.tenant == "" {
			to.tenant = ""
		}
	}
	if from.isStranger() && d.isSite() && read.outage {
		to.address = from.address
	}
	shared := d.isShareable(r) || d.ttl > 0 && !r.says("private")
	unsaid := func(header string) bool {
		return !r.varies || !strings.Contains(varyOf[r.editions[read.got.Edition].audience], header)
	}
	if (shared || d.anyAddress || d.hasHolder(from)) && unsaid("X-Forwarded-For") {
		to.address = from.address
	}
	if shared && d.isSite() && unsaid("X-Tenant-Id") { // a site forwards all headers
		to.tenant = from.tenant
	}
	if shared && r.says("public") && unsaid("Cookie") {
		to.cookie = from.cookie
	}
	return to == from
}

func (d deployment) mayHaveTicket(r *resource, s sending, read reading) bool {
	isStrangersCopy := d.isSite() && read.outage && s.to.isStranger()
	isWidened := d.ttl > 0 && !r.says("private")
	return s.to == read.client && !r.taken[s.Ticket] || (d.hasCredential(s.to) || isStrangersCopy || isWidened) && d.mayCross(r, s.to, read)
}

// isRude reports whether the node has invented a request that it must not. Only the stranger of a site may, without a
// credential, and for no URL that may act or work only once. A shareable one does neither. If robots.txt
// disallows it, the node may only check whether its entry must go.
func (d deployment) isRude(r *resource) bool {
	isHarmless := d.isShareable(r) && (r.publication != disallowed || r.doubted)
	isInvited := d.isSite() && (r.publication.invitesCrawlers() || isHarmless)
	return slices.ContainsFunc(r.sent, func(s sending) bool {
		return s.to.isStranger() && (!isInvited || s.to.cookie+s.to.token != "")
	})
}

// learn takes a reading from a working origin, once the nodes have had time to act on it.
func (d deployment) learn(r *resource, read reading, all []client) {
	for _, c := range all {
		switch {
		case read.got.Refused && d.refusesToo(r, read, c):
			r.refused[c] = read.got.Edition
		case read.got.isContent() && d.owes(r, read.client, c):
			r.owed[c] = true
		}
		if read.got.Refused && !d.isSite() && !d.goesByAddress(r, c) { // only a stranger could tell whom else the origin refuses
			delete(r.owed, c)
		}
	}
}

// refusesToo reports whether a refusal shows the node that a client may no longer have what was public.
func (d deployment) refusesToo(r *resource, read reading, c client) bool {
	witness, edition := read.client, read.got.Edition
	switch {
	case !r.replyTo(c, edition).Refused:
		return false
	case d.isSite():
		return witness.tenant == ""
	case c != witness && d.goesByAddress(r, c): // the node cannot know which other addresses the origin refuses
		return false
	}
	witness.address = c.address
	return c == witness
}

// owes reports whether a client must get in an outage what a reader has got.
func (d deployment) owes(r *resource, reader, c client) bool {
	first := r.editions[0].audience
	if first == eachRequest || r.editions[r.latest()].audience != first || r.replyTo(c, 0).Refused {
		return false
	}
	isPublic := first == everybody || first == allButOne
	isAnonymous := func(c client) bool { return c.tenant == "" && !d.hasCredential(c) }
	isNoTicket := !r.forbidsReuse() || r.dated && r.latest() == 0 || d.profile == "npm" // a later edition may be as new as its request
	switch {
	case isPublic && d.isShareable(r) && isAnonymous(reader) && isAnonymous(c):
		return true
	case d.isSite():
		return isPublic && r.publication.invitesCrawlers() && reader.tenant+reader.token+c.tenant+c.token == ""
	case isPublic && d.hasPackages() && isAnonymous(reader) && isAnonymous(c) && (c == reader || d.anyAddress):
		return isNoTicket
	case isPublic && d.hasHolder(c) && c.token == reader.token && !r.says("no-store"):
		return d.profile == "api" || d.credentials
	case c != reader || !isPublic && !d.goesByAddress(r, c) || r.says("no-store"): // another's answer may have replaced it
		return false
	case d.hasCredential(c):
		return d.profile == "api" || d.credentials
	}
	return isNoTicket && (!r.says("private") || d.logsIn)
}
