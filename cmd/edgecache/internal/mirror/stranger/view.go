package stranger

import (
	"time"

	"github.com/edgecache/edgecache/internal/mirror"
)

// A Kind says what a visitor has got.
type Kind uint8

// These are the kinds.
const (
	Page        Kind = iota
	Data             // JSON or other text for a script, or a redirect; see [mirror.Version]
	File             // a style, a script, a font or an image
	DatedFile        // one with Last-Modified
	LastingFile      // one that any cache may keep for a time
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

// A View is a visitor's read that the origin has answered with content or a redirect.
type View struct {
	URL       uint64 // a digest
	Visitor   int    // see [Visitor]
	Target    string
	Referer   string // the target of the site's page from which the visitor has come; "": none
	Hosts     Hosts
	Kind      Kind
	Copy      Copy
	Size      int  // about that of an unpacked page; 0: unknown
	Version   int  // see [mirror.Command.Version]
	Changed   bool // see [mirror.Command.Outdates]
	Anonymous bool // the visitor has no cookie
	Site      Site
	// Claim asks the cluster's [Ledger].
	Claim func(mirror.Command) mirror.Grant
	// Run makes the stranger's lookup. With anew, it takes no stored response.
	Run func(e mirror.Command, anew bool) Result

	needs need
	noted time.Time
}

// A Site has the other URLs on the host of a view.
type Site interface {
	// Page returns a view of a target that nobody has made, or nil if the stranger must not fetch that unasked.
	Page(target string) *View
	// Links returns those of the stranger's copy of a target, or nil. It does not ask the origin.
	Links(target string) *Links
	// SharedLinks is Links for the entry that visitors without cookies share.
	SharedLinks(target string) *Links
}

// Command returns what the stranger's fetch must know of the view.
func (v *View) Command() mirror.Command {
	return mirror.Command{Size: v.Size, Version: v.Version, Cookie: !v.Anonymous}
}

func (v *View) cause() mirror.Cause {
	switch {
	case v.Changed, v.Copy == Invalidated:
		return mirror.CauseChange
	case v.needs == oneView:
		return mirror.CauseView
	}
	return mirror.CauseUnsafeView
}

// seen returns [mirror.Command.Seen]. A page of a few lines says nothing by its size.
func (v *View) seen() int {
	switch {
	case !v.Anonymous || v.Kind != Page:
		return 0
	case v.Size < 2<<10:
		return 1
	}
	return v.Size
}

// A Result says how a lookup has ended.
type Result uint8

// These are the results.
const (
	Fetched     Result = iota
	Found              // the disk or another node had the copy
	Refused            // there is no copy any more
	Doubtful           // a visitor without cookies has got more; the copy stays
	Limited            // the origin asks the stranger to slow down
	Unavailable        // it answers with 5xx, as some rate limiters do too
	Failed
)

// judge finds out what a view needs, once.
func (v *View) judge() {
	if !v.noted.IsZero() {
		return
	}
	if v.needs, v.noted = oneView, time.Now(); v.Copy == Missing {
		v.needs = needOf(v)
	}
}
