package upstream

import (
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/mirror"
)

// Two questions are asked of each response. May it be reused while the origin works? The origin's headers
// and the operator's TTL answer that. May it be kept for an outage? That depends on what it is, and on who
// has asked. Whatever is kept goes only to those who share its name: all clients without a credential,
// the clients of the node's login, or one credential.

// facts are all that [decide] needs to know of a response.
type facts struct {
	private bool
	session bool // it sets a cookie for which its body may have been made
	noStore bool
	unfit   bool // a part of a body, or a status that no cache may store
	passing bool // its status is stored only with a TTL, and it has none

	ruled    bool // the operator has set its TTL, or [ttlOfContent] has
	content  bool // a rule says that it is no secret which is made for each caller
	oneUser  bool // all who share its name are one user to the origin, see [isOneUser]
	ownLogin bool // the node logs in, so no client needs the origin's cookies
}

// A reuse says what sets the TTL of a response.
type reuse uint8

const (
	reuseNever reuse = iota
	reuseByHeaders
	reuseByRule
)

// A decision answers both questions.
type decision struct {
	why      mirror.Reason // it is not kept; "": it is
	lastCopy bool          // it is kept against its headers
	reuse    reuse
}

// decide says whether a response is kept, and whether it is reused. The first case that applies wins.
func decide(f facts) decision {
	personal := (f.private || f.session) && !f.oneUser
	forbidden := personal || f.noStore && !f.ruled
	switch {
	case personal && !f.content:
		return decision{why: mirror.ReasonPrivate}
	case f.unfit:
		return decision{why: mirror.ReasonStatus}
	case forbidden && !f.content:
		return decision{why: mirror.ReasonPrivate}
	case f.passing:
		return decision{why: mirror.ReasonStatus}
	case f.ruled:
		return decision{lastCopy: forbidden, reuse: reuseByRule}
	case forbidden:
		return decision{lastCopy: true, reuse: reuseNever}
	case f.session && !f.ownLogin: // a copy lacks the cookie
		return decision{reuse: reuseNever}
	}
	return decision{reuse: reuseByHeaders}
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
