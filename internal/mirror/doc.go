// Package mirror has what the two sides of a mirror share. A mirror is a registry
// of type http: package server answers its clients, and package upstream asks its
// origin. The cache lies between them, and neither imports the other.
//
// The cache fetches by name: on the owner, in the background, and after a restart.
// So the name holds all that the origin gets to see of a request, see
// [Options.AppendName]. A record is a response, see [Options.NewRecord] and [Head].
//
// To pass a request is to send all of it to the origin from this node, and to store
// nothing. A response that nobody may share never becomes a record. It goes to the
// one client whose [Ticket] began the fetch, and the cache gets a [Marker], which
// tells all other clients to pass.
package mirror
