package registry

import (
	"fmt"
	"strconv"
	"strings"
)

// Mode says when a record that an invalidation covers may still be served. If
// several invalidations cover it, the strictest mode counts, which is the
// greatest.
type Mode uint8

// These are the modes. ModeNone means that there is no invalidation.
const (
	ModeNone   Mode = iota
	ModeSoft        // the old answer, stale, at once while it is fetched
	ModeVerify      // the old answer only if the registry cannot be reached
	ModeHard        // never the old answer
)

func (m Mode) String() string {
	switch m {
	case ModeSoft:
		return "soft"
	case ModeVerify:
		return "verify"
	case ModeHard:
		return "hard"
	}
	return "none"
}

// ParseMode returns the mode with the given name. An empty name means verify.
func ParseMode(s string) (Mode, error) {
	switch s {
	case "", "verify":
		return ModeVerify, nil
	case "soft":
		return ModeSoft, nil
	case "hard":
		return ModeHard, nil
	}
	return 0, fmt.Errorf("mode %q: soft, verify or hard expected", s)
}

// A Selector covers entries by exactly one of these: a name, a tag, a prefix, a
// whole registry (only Key.Registry is set), or All. Names, tags and prefixes
// apply within Key.Registry or, if that is empty, in every registry.
type Selector struct {
	Key    Key
	Tag    string
	Prefix string
	All    bool

	// Host narrows a prefix in a mirror, or a whole mirror, to the responses for one host, see [MayBeOfHost].
	// Code that ignores it covers more, and never less.
	Host string
}

// hostTag begins the tag that says for which host a response was made. Its name has only a digest of that.
const hostTag = ":host="

// HostTag returns the tag of the responses that were made for a host.
func HostTag(host string) string { return hostTag + host }

// MayBeOfHost reports whether a record with these tags may have been made for a host. One that names no host
// may be of any, as all of release 0.9 are.
func MayBeOfHost(tags []string, host string) bool {
	namesOther := false
	for _, tag := range tags {
		named, isHost := strings.CutPrefix(tag, hostTag)
		if isHost && named == host {
			return true
		}
		namesOther = namesOther || isHost
	}
	return !namesOther
}

// ByKey reports whether the selector covers one name.
func (s Selector) ByKey() bool { return s.Key.Name != "" }

// Covers reports whether the selector covers the entry of a key whose record
// has the given tags. A proof of absence has no tags.
func (s Selector) Covers(k Key, tags []string) bool {
	if s.Key.Registry != "" && s.Key.Registry != k.Registry {
		return false
	}
	if s.Host != "" && !MayBeOfHost(tags, s.Host) {
		return false
	}
	switch {
	case s.Key.Name != "":
		return s.Key.Name == k.Name
	case s.Tag != "":
		for _, t := range tags {
			if t == s.Tag {
				return true
			}
		}
		return false
	case s.Prefix != "":
		return strings.HasPrefix(k.Name, s.Prefix)
	}
	return s.All || s.Key.Registry != ""
}

// An Invalidation is one request to invalidate entries. It has one id, and a
// node applies all of its selectors at once.
type Invalidation struct {
	Origin, Epoch, Seq uint64
	Mode               Mode
	Selectors          []Selector
	Versions           []Revision // the revisions that a watch saw, one for each selector; nil if it came from no watch
	At                 int64      // Unix ms, for people
	By                 string     // for people: the client or feed that caused it; the binary form leaves it out

	// Automatic says that a write through a node or a feed has caused it, and no operator. It then tells what the
	// registry has now, so it ends no freeze and erases no history. The binary form has it only with ModeHard and a time.
	Automatic bool
}

// ID returns the invalidation's id. Clients should not interpret it.
func (inv *Invalidation) ID() string {
	b := make([]byte, 0, 2*16+20+2)
	b = append(strconv.AppendUint(b, inv.Origin, 16), '/')
	b = append(strconv.AppendUint(b, inv.Epoch, 16), '/')
	return string(strconv.AppendUint(b, inv.Seq, 10))
}

// Applied says for the journal what an invalidation did on one node: which
// generations it raised, and at which position. Each selector names a single
// registry of this node, even if that of the invalidation was for any registry
// or for a merge.
type Applied struct {
	Position uint64
	Keys     []Key      // single names
	Wide     []Selector // tags, prefixes, registries, all
	// Deleted says that the registry has deleted Keys, so their records must never be served again.
	Deleted bool
}

// KeyMode returns the mode with which Keys are to be marked, if the invalidation has the mode m.
func (a Applied) KeyMode(m Mode) Mode {
	if a.Deleted {
		return ModeHard
	}
	return m
}

// A Received is a record from a peer, with what it did on this node. Its
// invalidation has no selectors if the record changes the members.
type Received struct {
	Inv *Invalidation
	Raw []byte // its binary form as received
	Applied
}

// An EpochState is what a journal has of one epoch of one node.
type EpochState struct {
	Origin, Epoch uint64
	Start         uint64 // records below this sequence were truncated, or are not expected
	Last          uint64 // the greatest sequence logged or truncated
	Hard          uint64 // the sequence of the newest hard invalidation below Start; 0: none known
	Newest        uint64 // the same up to Last; at least Hard
	Count         uint64 // records that the journal keeps; if there are fewer than from Start to Last, some are missing
}
