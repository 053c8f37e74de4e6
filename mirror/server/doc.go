// Package server is the port of mirrors. It answers reads from the cache, passes other
// requests to the origin, and invalidates what they change.
//
// fasthttp parses all heads but those of plain GETs, but the package runs the connections itself.
// fasthttp's server cannot send a stored Date, takes the unread rest of a body for the
// next request, and has no way to tell a client of HTTP/1.0 that a body broke off.
//
// The strings of a request alias the buffers of its connection. What the cache or the
// transport to the origin may keep is a copy.
package server
