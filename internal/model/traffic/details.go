package traffic

import "time"

// Details are what only the forecast of an outage needs to know of a request. A server may leave
// them out unless the sample takes the request, see [Ledger.CountDescribed]. Nobody changes them afterwards.
type Details struct {
	// Fetches are the requests that a handler has made for this one, in its place.
	Fetches []Request
	// A proxy has a copy of its own from KeptSince on, and would serve it in an outage until KeptUntil.
	KeptSince, KeptUntil time.Time

	Private    bool   // the request has a credential that its name does not show
	Credential string // for people: the names of the header or the cookies for which it has passed
	ShownAs    string // for people, in place of a name that may be a secret
	Post       bool
	Probe      bool // the origin has asked for a login, or lacks the name; jobs go on after such answers
	Absent     bool // a web site lacks the URL, so its visitor loses nothing in an outage

	// StrangersCopy is the further name that an outage would look up for a read of a site, or "".
	StrangersCopy string
	// WhyNoCopy tells people why the node does not keep that copy, or returns "". It is a function, because
	// the node decides only after the read. It may be nil.
	WhyNoCopy func() string

	// Needs are the settings with which the cache would store the response. With those, the
	// requests for a URL that have the same Variant would share a copy.
	Needs   Settings
	Variant uint64
	// Content is a digest of the body that a miss has brought; 0: it is not known.
	Content uint64
	// Clone is equal for the clones of git that differ only in the commits that they want; 0: it is no clone.
	Clone uint64
	// References is a digest of the response to any other read of git.
	References uint64
}

// Detail returns the details, or the zero value.
func (r *Request) Detail() Details {
	if r.Details == nil {
		return Details{}
	}
	return *r.Details
}

// Settings are a set of changes to a configuration. Package coverage has their texts.
type Settings uint32

// These are the changes.
const (
	RemovePass Settings = 1 << iota
	CachePost
	ContainerRegistry
	SeparateCredentials
	PrivateCredentials
	StorePrivate
	ContentFile
	DropCookies
	DropParameters
	Forward
	OverrideNoStore
	MirrorTTL
	RuleTTL
	IgnoreNoCache
	StaleWhileRevalidate
	RuleStaleIfError
	MaxBody

	RegistryTTL
	StaleIfError
	Memory
	Disk
	WarmAuto
	WarmRate

	// AllSettings has each change, and MirrorSettings those that a leaf inherits with a mirror.
	AllSettings    Settings = 1<<iota - 1
	MirrorSettings          = RegistryTTL - 1
)
