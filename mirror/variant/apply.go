package variant

// An Answer is what the origin has said of a URL, whoever has asked.
type Answer uint8

// These are the answers.
const (
	Content     Answer = iota // it takes the place of what has its key
	Unread                    // a list without a TTL that has come after its client had left
	Suspect                   // it is not what its path holds, as a maintenance page is not
	Private                   // content that is not for everybody
	Gone                      // 404 or 410
	Refused                   // 401, 403, 451, or another status that ends content
	Redirected                // a redirect that is stored, or that a visitor has got past the cache
	Moved                     // a temporary redirect to a host that the mirror does not ask
	MovedFile                 // likewise, and it keeps the name of the file
	Written                   // a write has succeeded
	Deleted                   // a write has, and the origin says that the resource is gone
	Deleting                  // a DELETE has, and the origin does not say so, since it may answer any method as it does a GET
	Unconfirmed               // a write may have happened
	Revoked                   // 401 for a client's credential, which is no challenge of a container registry
)

// A Relation says how the request for a stored response differs from the one that has got an answer.
type Relation uint8

// These are the relations.
const (
	SameRequest   Relation = iota // by nothing that may matter to the origin
	OtherHeaders                  // by headers outside the key, such as the address or the language
	OtherFormat                   // by Accept, or as a HEAD does from a GET
	OtherAudience                 // it is a public copy, and the answer was for a visitor of a web site alone
	OtherTenant                   // by the host, by a header that may say who asks, or by the address with which it stays
	OtherURL                      // by its URL; it has the same credential
)

// A Held is a stored response that is older than an answer.
type Held struct {
	Kind         Kind
	Relation     Relation
	FromStorage  bool // it has come from a storage host, or its URL is its digest
	OnlyInOutage bool // it has no TTL
	Unserved     bool // no client gets it unless the origin has just confirmed it
	StaysUsable  bool // a write does not spoil it for an outage: it is a web site's, or a list to which the write only adds
	Uncheckable  bool // no stranger may ask for it, and the node repeats no client's request
}

// An Effect is what an answer does to a stored response.
type Effect uint8

// These are the effects.
const (
	Keep      Effect = iota // it stays, unless the answer has its key
	Prevail                 // it stays, and the answer is not stored
	MoveAside               // it stays under a key for its own headers
	Outdate                 // it stays for an outage, unless a site's stranger then finds that its page has changed
	Verify                  // the stranger asks for it, and it goes unless that brings content
	Purge                   // it goes on all nodes
)

// Apply returns what an answer does to an older response of its URL. The first case that applies wins.
func Apply(got Answer, held Held) Effect {
	isElsewhere := got == MovedFile || got == Moved && held.FromStorage
	switch {
	case got == Revoked && held.Relation != OtherTenant && held.Relation != OtherAudience:
		return Purge
	case got == Revoked, held.Relation == OtherURL:
		return Keep
	case got == Unconfirmed, got == Written && held.StaysUsable:
		return Outdate
	case got == Deleting && held.StaysUsable:
		return Verify
	case got == Written, got == Deleted, got == Deleting:
		return Purge
	case got == Suspect:
		return Prevail
	case got == Unread && held.Kind.IsContent() && held.OnlyInOutage: // nobody has fetched the files of the new list
		return Prevail
	case got == Content && held.Relation == OtherHeaders:
		return MoveAside
	case got == Content, got == Unread, held.Kind == Refusal, held.Relation == OtherTenant:
		return Keep
	case held.Unserved: // a check would only repeat a URL that may act
		return Keep
	case got == Redirected && held.Kind == Redirect: // or each repetition would be a purge
		return Keep
	case isElsewhere && held.Kind.IsContent() && held.Relation != OtherAudience: // any other redirect may lead to a login
		return Prevail
	case got == Private && held.Relation == OtherAudience: // that is what a public copy is for
		return Keep
	case held.Relation == SameRequest, held.Uncheckable, got == Gone && held.Relation == OtherAudience:
		return Purge
	}
	return Verify // the origin may only dislike this client, or lack its format
}
