package traffic

import (
	"slices"
	"sync/atomic"
)

// A Detour says that a response sends its client past the mirror for a file. Nobody changes it.
type Detour struct {
	To        string // the scheme and the host
	Redirect  bool   // otherwise it is a link in a list
	Unlisted  bool   // the mirror would serve the file if the key `hosts` had To
	Outside   bool   // To is the origin, whose login a second host would not get, so the key `address` must include the file
	LacksRule bool   // the list's links stay as they are, because no rule calls it an index
}

// ShortenAddress is the remedy for a [Detour] with Outside.
const ShortenAddress = "the node's login goes only to paths below `address` (`--origin`), so shorten that until it includes the files, and move the rest to the clients' URL"

// DeclareIndex is the remedy for a [Detour] with LacksRule.
const DeclareIndex = "if clients check no signature or digest of the list, set `content: index` in a rule for its path"

// A Scan is a search for a detour that goes on after its request was counted. It is safe for concurrent use.
type Scan struct {
	found atomic.Pointer[Detour]
	done  atomic.Bool
}

// Finish gives the result, which may be nil, to the requests that refer to the scan.
func (s *Scan) Finish(found *Detour) {
	s.found.Store(found)
	s.done.Store(true)
}

// resolveScans replaces each finished scan by its result.
func (r *Request) resolveScans() {
	if r.Scan != nil && r.Scan.done.Load() {
		r.Detour, r.Scan = r.Scan.found.Load(), nil
	}
	if !slices.ContainsFunc(r.Detail().Fetches, func(f Request) bool { return f.Scan != nil }) {
		return
	}
	d := *r.Details // the sample still has the original
	r.Details, d.Fetches = &d, slices.Clone(d.Fetches)
	for i := range d.Fetches {
		d.Fetches[i].resolveScans()
	}
}
