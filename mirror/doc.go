// Package mirror has the rules of a mirror, which is a caching reverse proxy and a registry of type http.
// Package server answers its clients, and package upstream asks its origin. The cache lies between
// them, so a response gets the same flights, disk, owners and invalidations as any other record.
//
// # Names, tickets and records
//
// The cache fetches by name: on the owner, in the background, and after a restart. So the name, which is the
// cache key, holds all of a request that may change the response, see [Options.AppendName] and [Role].
// Of most headers it has only a digest, and a [Ticket] brings their values, also to the owner or the parent.
//
// A record is a response, see [Options.NewRecord] and [Head]. RFC 9111 decides how long it is fresh, and its
// [Audience] says who may get it. A large or slow body lies outside the record, in package bodies. Clients read
// such a body as it grows, and its entry is stored when it is whole. A body of 16 KiB to 2 MiB is in its record,
// and only the disk has it as a file, unless it is short and compresses well.
//
// To pass a request is to send all of it to the origin from this node, and to store nothing. A response that nobody
// may share never becomes a record. It goes to the one client whose ticket began the fetch, also if that client is
// at a leaf. The cache gets a marker from [HitForPass], which tells all other clients to pass.
//
// # A request
//
//  1. Package server checks the framing and the target. Through access.Mirror it applies the limits, tokens
//     and filters of the data port. Then it runs the handlers that cover the request.
//  2. It builds the name. A request that no name can stand for passes.
//  3. It looks the name up with the kind "response", which no other port can ask for.
//     Unless that is a fresh hit, the lookup carries a ticket. If the name has an HMAC of
//     the client's credential, the ticket has the credential, see [IsLocal].
//  4. Package upstream asks the origin. A URL may work only once, so a member fetches a new one itself,
//     even if it seems to have lost the origin. It hands the response to the owner if others may use it.
//  5. The server answers conditions, ranges and HEAD from the whole record.
//
// Requests for a URL of which the node knows nothing wait for the response to the first one,
// and share it only if it is fresh. A HEAD without a copy has a name of its own, see [AppendHead].
//
// # An outage
//
// A client waits for a silent origin until the [FallbackTimeout] of a copy. The cache then serves the copy that package
// variant selects among those that a [Negotiation] finds in memory, on the disk and on other nodes, whatever its name is.
// For a web site, the last resort is what a stranger gets. That is an entry with a name of its own, which package
// stranger fetches as a crawler that obeys robots.txt.
//
// A URL without a copy is tried for each request, and one that gets an error status at the pace
// of recheck. While the origin cannot be reached, one request for a copy tries it every
// recheck.min, or about three times per timeout if the origin is silent.
//
// # A change
//
// A write passes. The server then invalidates its URL on all nodes, before the client has its answer.
// selector.go says which names that covers. A refusal or a redirect in place of content is an implicit purge, see
// [ImpliesPurge], which cache/mirror_implicit_purge.go carries out. A 404 that has passed the cache
// reaches it as a [Command], and has the same effect.
//
// # What must stay true
//
//   - An outage may make an answer old, but never changes who gets it.
//   - The node repeats no client's request under another address. Only the stranger of a web site asks for nobody.
//   - The origin takes no client for somebody more trusted.
//   - A suspect response, such as a maintenance page with status 200, replaces no content.
//   - Names are on disk and on the wire, so a request keeps its name from one release to the next.
//   - A profile is only a file of settings in node/config/profiles. No code knows one by name.
//
// # Subpackages
//
//	server        the port, and the handlers in front of the cache
//	upstream      the requests to the origin, and what is kept of its responses
//	bodies        downloads under way, and the files of large bodies
//	variant       which stored response of a URL answers a request, and what an answer does to each
//	eviction      the order in which responses leave a full disk
//	stranger      when a page of a web site is fetched for an outage
//	deploydetect  which change in the instances of an origin is a deploy
//	linkscan      the links to files in the index of a package registry
//	redirect      the port without TLS of mirrors that have domains
//
// # Files
//
//	name*.go                                    the cache key of a request, also by the user in a JWT
//	unkeyed.go                                  the request headers that stay out of the cache key
//	accept.go, selection.go, negotiation.go     Accept and Vary: which variant fits a request
//	cookies.go, rewrite.go                      the cookies and query parameters that count; what a rule rewrites
//	target.go, spelling.go, abbreviation.go     refused URLs, normal forms, names that are too long
//	url.go                                      the URL of a name for operators, and the names of a URL
//	record.go                                   a response as a record; which statuses count as an outage (IsFailure)
//	head.go, body.go, coding.go, content.go     its head, large body and gzip; reads with a body
//	gzip.go                                     finds gzip that was cut short
//	header.go, fields*.go                       hop-by-hop headers, dates and tags; lists of headers
//	directives.go, validator.go                 Cache-Control and CDN-Cache-Control; ETag and Last-Modified
//	options.go, rule*.go, patterns.go           settings, default timeout and limits; rules by path
//	domains.go, sites.go, hosts.go, service.go  domains, base URLs, second hosts, service:// origins
//	fallback_timeout.go, errorpage.go           the wait before a stale copy is served; the error page
//	audience.go, website.go, ticket.go          who may get a response; web sites; private results
//	address.go                                  the headers that name a client; the addresses without rights
//	stranger*.go, command*.go                   the public copy of a page; commands between nodes
//	logins.go, refusal*.go, revocation.go       the node's login; 401 and 403; revoked credentials
//	secret.go, provenance.go                    digests in place of secrets; a record's origin and settings
//	selector*.go, pending.go, witness.go        what a write invalidates, also after a crash or on a leaf
//	purge*.go, implicit_purge*.go               PURGE and BAN; content that the origin no longer gives
//	index*.go, replacer*.go, links_json.go      rewriting links in package indexes and JSON
//	base_url.go, syntax*.go                     equal spellings of a base URL; the links in the body of a write
//	git*.go, manifest.go, digest.go             git and Git LFS; manifests of container images; digests in URLs
//	cache_directive.go, mark.go                 a handler's TTL, key and tags; headers that it has set
//	passed.go                                   the response or error of a request that passes
package mirror
