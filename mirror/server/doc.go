// Package server is the port of mirrors. It answers reads from the cache, passes other
// requests to the origin, and invalidates what they change.
//
// A [conn] reads and answers. The other parts get its [transaction], which is the request without a socket: a [chain] runs
// through the handlers, a [relinking] replaces links, and a [meter] counts. A [purge] gets only the request and its route.
// A fetch waits for a silent origin in the cache. A read that passes waits in fallback_silence.go, and then asks the cache for a copy.
//
// fasthttp parses all heads but those of plain GETs, but the package runs the connections itself.
// fasthttp's server cannot send a stored Date, takes the unread rest of a body for the
// next request, and has no way to tell a client of HTTP/1.0 that a body broke off.
//
// The strings of a request alias the buffers of its connection. What the cache or the
// transport to the origin may keep is a copy.
//
// # Handlers
//
// A handler is a plugin in front of a mirror. Package plugins runs it, this package answers its fetches, and the
// two meet in package web. handler.go lists the files.
//
//  1. The server admits the request, and walks the tree of what earlier calls for that URL have read. If the walk
//     ends at a cached result, that is the answer.
//  2. Otherwise it calls the guest, and notes each header and each fetch that the guest asks for. While a script
//     waits, its module instance serves other calls.
//  3. Each fetch is a request on a connection without a socket, so it takes the way of any other. It is counted
//     apart from the requests of clients.
//  4. The server derives Vary, Age and private from the notes, and caches the result under them.
//     handler_kept.go alone decides what is in a key, and what prevents caching.
//  5. A guest may go on after its response, within bounds that the server sets.
//
// A guard is a handler whose result is a verdict: the request goes on to the next handler, or to the cache. A verdict is
// cached like any result. It holds for all URLs if the guest's kit says that the guard has not read the URL.
//
// A handler can choose the TTL, the cache key and the tags of a fetch. These are a [mirror.CacheDirective], which travels as two
// pseudo-headers. The handler's name, the key and the tags become part of the entry's name, so no client and no other
// handler gets that entry. The read of a binding is a plain lookup, and the Cache API stores with Cache.Put. Both are
// steps in the tree, as fetches are.
//
// For each header that a handler sets, the server notes whether the value is from the handler's settings or from the client's
// credentials. Where the header's name alone would mislead the cache, a [mirror.Mark] travels beside it, and makes it a part of
// the entry's name, a client's credential, or the handler's login.
//
// # Files
//
//	server*.go, port.go, handshake.go  a mirror's server, its listener, TLS
//	conn.go, buffers.go, http2.go      a connection and its write timeout; HTTP/2
//	request*.go                        parses the request line and headers; Host
//	route*.go                          chooses the mirror for a request
//	handle.go                          admits a request and chooses its way; start here
//	name.go, headers.go, forwarded.go  the cache key; headers that defeat it; who the client is
//	read*.go, content.go               looks a read up, also with cookies, gzip or a body
//	stored*.go, sendfile_*.go          sends a hit, from memory or a file
//	condition.go, range*.go            conditional requests (304) and Range (206)
//	answer.go                          the mirror's own errors, and the error page
//	pass.go, websocket.go, s3.go       requests that bypass the cache; WebSockets; signed reads
//	write*.go, upload.go, spool.go     writes and what they invalidate; size and time limits of uploads
//	purge*.go                          PURGE and BAN
//	fallback*.go                       serves a stale copy in an outage or after a timeout
//	stranger*.go                       the public copy of a web site's page
//	login*.go, credential.go           clients' logins, challenges, refused credentials
//	links*.go, manifest.go             rewrites links; completes the pull of an image
//	handler*.go                        handlers and guards; handler.go lists them
//	stats*.go, access.go               counters, the forecast and warnings; the access log
package server
