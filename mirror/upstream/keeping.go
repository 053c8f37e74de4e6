package upstream

import (
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/mirror"
)

// Three questions are asked of each response. May it be reused while the origin works? The origin's headers
// and the operator's TTL answer that. May it be kept? That depends on what it is, and on who has asked.
// And who may get it? At most those who share its name: all clients without a credential, the clients
// of the node's login, or one credential. Its [mirror.Audience] says which of those do.

// facts are all that [decide] needs to know of a response.
type facts struct {
	private bool
	session bool // it sets a cookie for which its body may have been made
	noStore bool
	lasts   bool // the origin or the operator gives it a lifetime above 0, and no no-cache ends that
	once    bool // the origin forbids to reuse it without asking
	unfit   bool // a part of a body, or a status that no cache may store
	passing bool // its status is stored only with a TTL, and it has none

	ruled      bool // the operator has set its TTL
	implied    bool // it has a TTL by what it is, see [ttlOfContent]
	content    bool // a rule says that it is no secret which is made for each caller
	noTicket   bool // that is a fact: it is a refusal, predates its request, has come twice, or a protocol names its path
	credential bool // its name is that of a client's credential
	oneUser    bool // all who share its name are one user to the origin, see [isOneUser]
	ownLogin   bool // the node logs in, so no client needs the origin's cookies
	website    bool
}

// A reuse says what sets the TTL of a response.
type reuse uint8

const (
	reuseNever reuse = iota
	reuseByHeaders
	reuseByRule
)

// A decision answers these questions.
type decision struct {
	why      mirror.Reason // it is not kept; "": it is
	lastCopy bool          // it is kept against its headers
	reuse    reuse
	audience mirror.Audience
}

// decide says whether a response is kept, whether it is reused, and who may get it. In each switch, the first case that applies wins.
func decide(f facts) (d decision) {
	personal := (f.private || f.session) && !f.oneUser
	d.lastCopy = personal || f.noStore && !f.ruled
	switch {
	case personal && !f.content:
		return decision{why: mirror.ReasonPrivate}
	case f.unfit:
		return decision{why: mirror.ReasonStatus}
	case d.lastCopy && !f.content:
		return decision{why: mirror.ReasonPrivate}
	case f.passing:
		return decision{why: mirror.ReasonStatus}
	case f.implied, f.ruled && (!f.private || f.oneUser):
		d.reuse = reuseByRule
	case d.lastCopy, f.session && !f.ownLogin: // a copy lacks the cookie
		d.reuse = reuseNever
	default:
		d.reuse = reuseByHeaders
	}
	switch shareable := f.lasts && !f.private && d.reuse != reuseNever && (!d.lastCopy || f.ruled); {
	case shareable:
		d.audience = mirror.ForAll
	case f.website && (f.content || f.oneUser || f.credential): // no profile sets these for a site, so they are the operator's word
		d.audience = mirror.ForAll
	case f.website: // each visitor has an address, and the stranger finds out what is public
		d.audience = mirror.ForRevalidation
	case (f.once || d.lastCopy) && !f.noTicket && !f.credential && d.reuse != reuseByRule:
		d.audience = mirror.ForOneRequest
	default:
		d.audience = mirror.ForAddress
	}
	return d
}

// forHolder lets a response follow the credential in its name to any address, since the holder has had it.
func (d decision) forHolder() decision {
	if d.audience == mirror.ForAddress {
		d.audience = mirror.ForAll
	}
	return d
}

// isOneUser reports whether the mirror is, for a name, the private cache of one user (RFC 9111, section 1).
func isOneUser(o *mirror.Options, name string) bool {
	if mirror.IsPrivate(name) {
		return o.StorePrivate
	}
	path := name[:max(strings.IndexAny(name, "?#"), 0)]
	return o.StorePrivate && o.OwnCredential() || o.IgnorePrivate || o.IsOfRegistry("/"+path)
}

// isContent reports whether a response is content, or a step on the way to it. Go, Maven and the clients
// of hubs try several paths, and go on only after a 404. A signed URL is made for one caller.
func isContent(o *mirror.Options, name string, status int, h http.Header) bool {
	if o.ContentOfName(name) == mirror.ContentNone {
		return false
	}
	target, _, _ := strings.Cut(name, "#")
	answers := status == http.StatusOK || status == http.StatusNotFound || status == http.StatusGone
	return (answers || leadsOn(o, status, h)) && mirror.Shown(strings.Clone(target)) == target // the name stays on the stack
}

// storedByDefault are the statuses that need no TTL to be stored (RFC 9110, section 15.1).
var storedByDefault = []int{200, 203, 204, 300, 301, 308, 404, 405, 410, 414, 501}

// leadsOn reports whether clients need a response to reach their entries in an outage. Maven and
// OCI clients send their credential only after a challenge.
func leadsOn(o *mirror.Options, status int, h http.Header) bool {
	if status == http.StatusUnauthorized {
		return h["Www-Authenticate"] != nil && o.Credentials != mirror.CredentialsPass
	}
	return mirror.IsRedirect(status) && leadsToMirror(h.Get("Location"))
}

// leadsToMirror reports whether a redirect may lead to a copy, and has no secret that was made for one client.
func leadsToMirror(location string) bool {
	to, err := url.Parse(location)
	return err == nil && location != "" && to.Scheme+to.Host == "" && mirror.Shown(location) == location
}

// cdnCookies begin the names of the cookies with which CDNs and load balancers track clients.
var cdnCookies = []string{"__cf_bm=", "__cflb=", "__cfruid=", "_cfuvid=", "AWSALB", "AWSELB", "ARRAffinity", "BIGipServer", "GCLB=",
	"ak_bmsc=", "bm_sv=", "bm_sz=", "incap_ses_", "visid_incap_"}

// hasSession reports whether a response sets a cookie that each client may need, or for which
// the body may have been made. Any other response is stored without its cookies.
func hasSession(h http.Header) bool {
	return slices.ContainsFunc(h["Set-Cookie"], func(cookie string) bool {
		return !slices.ContainsFunc(cdnCookies, func(prefix string) bool { return strings.HasPrefix(cookie, prefix) })
	})
}
