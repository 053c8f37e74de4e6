package ownership

import "time"

// A list that a node gives to another has at most so many names, and so many
// bytes in all of them. Its tags may take as many bytes again.
const (
	MostListNames = 1 << 20
	MostListBytes = 32 << 20
	MostTagBytes  = 1 << 20 // of one name, so that its page fits into a frame
)

// TagBytes returns what the tags of a name count towards these limits.
func TagBytes(tags []string) (n int) {
	for _, tag := range tags {
		n += 1 + len(tag)
	}
	return n
}

// NoTags is the ListRequest.HaveTags of an asker that wants tags and holds none.
const NoTags = 1

// A ListRequest asks a member that reaches a registry for its list of names. The
// member loads the list again unless it has one that suits the request.
type ListRequest struct {
	Registry, Fingerprint string
	Have                  string        // the digest of the list that the asker holds; "": it has none
	HaveTags              uint64        // the TagsDigest of that list, or NoTags; 0: the asker wants no tags
	Held                  time.Duration // the age of that list; other names must be no older
	Younger               time.Duration // the greatest age of a list that no watch confirms
	Watches               bool          // the asker would watch the list itself, so it relies on the member's watch
	Poll                  bool          // no client waits, so an invalidation alone is no reason for a load
}

// A List answers a ListRequest.
type List struct {
	Names   []string      // in byte order; nobody may change them
	Same    bool          // names and tags are left out, because the asker has them
	Partial bool          // the registry may have further names
	Fresh   bool          // the member would call the list fresh
	Age     time.Duration // since the registry confirmed the list
	Watched time.Duration // how much longer the member's watch confirms it

	Tags       map[string][]string // by name, as in the registry's list; nobody may change them
	TagsDigest uint64              // 0: the member gives no tags, and Same says nothing about them
	Revision   uint32              // a hash of the registry's revision of the tags
}
