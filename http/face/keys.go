package face

import "github.com/edgecache/edgecache/registry"

// A KeysCall is a [Call] that can look up records of kind [registry.KindKeys]. Such
// a record has many keys, of which the caller may read only some. So lookups and
// subscriptions of that kind ignore the caller's rules, and the face must apply
// them to each key.
type KeysCall interface {
	Call
	// AuthorizeRead checks the caller's token, which Face.Rest has not done yet.
	AuthorizeRead() error
	// Reads returns the caller's rules. They may change during Await.
	Reads() *registry.Reads
}
