// Package allowlist decides where HTTP requests may go that somebody else than the
// operator chooses, such as those of a plugin. It opens no connections itself.
//
// A [Grant] is an entry of the operator's list `allow`. It names an origin, and
// may name the networks in which the origin's host must be.
//
// [Rules] check each request twice. [Rules.AllowRequest] checks the URL: both
// the operator and the plugin's manifest must name its origin. For URLs in
// published documents, [Public] rules need no entry if they are https.
// [Rules.AllowAddress] checks the address to which the host resolved, right
// before the connection to it.
//
// A plugin's grants can be limited to methods and paths, which [Rules.AllowRoute]
// checks, and [Via] names the origins that are Unix sockets.
//
// A [Network] makes the same checks for a plugin's sockets and DNS queries.
package allowlist
