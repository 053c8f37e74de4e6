package stranger

import (
	"hash/maphash"
	"time"

	"github.com/edgecache/edgecache/mirror"
)

// A Kind says what a visitor has got. It follows from the origin's response, because a client can forge its request.
type Kind uint8

// These are the kinds.
const (
	Page Kind = iota
	Data      // anything that is no other kind, also a redirect; see [mirror.Version]
	File      // an image, or a file of an unknown type that has not changed
	Code      // a style, a script or a font
)

// IsFile reports whether a page shows such a response as one of its parts.
func (k Kind) IsFile() bool { return k >= File }

// A Copy says what the node has of the stranger's.
type Copy uint8

// These are the states of a copy.
const (
	Missing Copy = iota
	Old
	Invalidated
	Current
)

// A View is a visitor's read that the origin has answered with content or a redirect, or another reason to fetch a URL.
type View struct {
	Access
	URL      uint64 // a digest
	Target   string
	Referer  string // the target of the site's page from which the visitor has come; "": none
	Hosts    Hosts
	Kind     Kind
	Declared bool           // a rule says that the URL is public
	Got      mirror.Command // what the stranger's fetch must know of the visitor's response
	Covered  bool           // the view has left a shared entry, so it only ends a copy that it contradicts
	Rumour   Rumour
	Blind    bool // the node is a leaf, which finds only its own copies

	// [Access.Locate] renews these.
	Copy    Copy
	Via     string // see [mirror.Command.Via]
	Shared  bool   // the URL has an entry that all visitors share
	Changed bool   // see [mirror.Command.Outdates]
	Differs bool   // see [mirror.Command.Differs]

	noted   time.Time
	retries int
	overdue bool // it has waited for its turn
	named   bool // a public copy names the URL, so that a client cannot have made it up
}

// A Rumour says that a page may be gone or locked, although nobody has viewed it.
type Rumour uint8

// These are the rumours.
const (
	Viewed Rumour = iota // there is none
	Weak                 // any visitor can cause it, as by a form
	Strong               // it also concerns the copies that the node cannot find by itself
)

// An Access makes the lookups for the URL of a view.
type Access interface {
	// Page returns a view that nobody has made of another target on the same host, or nil if the stranger must not fetch that.
	Page(target string) *View
	// Guide is Page for robots.txt or a sitemap, of which no visitor gets the copy.
	Guide(target string) *View
	// Locate searches the cluster for the public copies. It does not ask the origin.
	Locate(*View)
	// Links returns those of each public copy. It does not ask the origin.
	Links() []*Links
	// Claim asks the cluster's [Ledger].
	Claim(mirror.Command) mirror.Grant
	// Run makes the stranger's lookup. With anew, it takes no stored response.
	Run(e mirror.Command, anew bool) Result
	// Verify ends each public copy on all nodes, unless the origin confirms it.
	Verify()
	// Note calls [Stranger.Note], and has the work done.
	Note(*View)
}

// A Result says how a lookup has ended.
type Result uint8

// These are the results.
const (
	Fetched     Result = iota
	Found              // the disk or another node had the copy
	Refused            // there is no copy any more
	Limited            // the origin asks the stranger to slow down
	Unavailable        // it answers with 5xx, as some rate limiters do too
	Failed
)

// isSuspect reports whether a copy may be wrong, and not only old.
func (v *View) isSuspect() bool { return v.Changed || v.Differs || v.Rumour != Viewed }

func (v *View) cause() mirror.Cause {
	switch {
	case v.Changed, v.Rumour != Viewed, v.Copy == Invalidated:
		return mirror.CauseChange
	case v.Copy == Current:
		return mirror.CauseDifference
	}
	return mirror.CauseView
}

// gist is equal for two views of a URL if one visit does for both.
func (v *View) gist() uint64 {
	type gist struct {
		referer         uint64
		version         int
		kind            Kind
		rumour          Rumour
		cookie, changed bool
	}
	return maphash.Comparable(seed, gist{digest(v.Referer), v.Got.Version, v.Kind, v.Rumour, v.Got.Cookie, v.Changed})
}

var seed = maphash.MakeSeed()

func digest(text string) uint64 { return maphash.String(seed, text) }
