package duty

import "time"

// A list that a node gives to another has at most so many names, and so many
// bytes in all of them.
const (
	MostListNames = 1 << 20
	MostListBytes = 32 << 20
)

// A ListRequest asks a member that reaches a registry for its list of names. The
// member loads the list again unless it has one that suits the request.
type ListRequest struct {
	Registry, Fingerprint string
	Have                  string        // the digest of the list that the asker holds; "": it has none
	Held                  time.Duration // the age of that list; other names must be no older
	Younger               time.Duration // the greatest age of a list that no watch confirms
	Watches               bool          // the asker would watch the list itself, so it relies on the member's watch
	Poll                  bool          // no client waits, so an invalidation alone is no reason for a load
}

// A List answers a ListRequest.
type List struct {
	Names   []string      // in byte order; nobody may change them
	Same    bool          // the names are left out, because the asker has them
	Partial bool          // the registry may have further names
	Fresh   bool          // the member would call the list fresh
	Age     time.Duration // since the registry confirmed the list
	Watched time.Duration // how much longer the member's watch confirms it
}
