// Package variant has the rules for the stored responses of one URL. The cache knows only keys, and each
// format, language and credential has a key of its own, as has the stranger of a web site. Two pure functions
// decide across those keys:
//
//   - [Select] says which responses may answer a request, and which of them is best.
//   - [Apply] says what an answer of the origin does to a stored response.
//
// Callers gather the responses from memory, the disk and the peers, and describe them by facts.
// A plain hit calls neither function. docs/reference/mirrors.md has both tables for users.
package variant

// A Kind says what a stored response is.
type Kind uint8

// These are the kinds. The first three have the status 200.
const (
	Data     Kind = iota // what is neither of the next two, such as JSON or a package
	Page                 // HTML
	File                 // a style, a script, a font, an image, audio or video
	Redirect             // it has a Location
	Refusal              // 401, 403, 404, 410 or 451, or a marker for hit-for-pass
	Other                // any other status
)

// IsContent reports whether the status is 200.
func (k Kind) IsContent() bool { return k <= File }
