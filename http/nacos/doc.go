// Package nacos serves the clients of Nacos, over HTTP on one port and over gRPC
// on that port plus 1000.
//
// [requests] has what clients ask over gRPC, and [routes] what they ask over HTTP. A
// handler gets a [call], whose token was checked by package access, and
// looks up through it. [Places] say which registries a namespace and a group mean.
//
// A [client] is one connection over gRPC. Its [follower] pushes the services to which
// it has subscribed. Its [link] is its own connection to Nacos, for what the node
// passes on. A connection has nothing that its client could not tell it again: whenever
// rights change, a link breaks or Nacos returns, the client has to connect anew, and then
// repeats its subscriptions and registrations by itself.
//
// Configurations are no records of the cache, because only their readers' credentials can
// fetch them. Package kept has their last copies, and [call.keyOf] decides who gets one.
//
// # Files
//
//	server.go, options.go, places.go  the two ports, settings, namespaces and groups
//	routes.go, requests.go, call.go   the HTTP routes, the gRPC requests, a checked request
//	client*.go, handover.go           a gRPC connection, its send timeout and its stalls; draining
//	naming*.go, follower.go           services and instances; pushes to subscribers
//	config*.go                        configurations, their cache key and renewal
//	agent*.go, mcp*.go                agent cards and MCP servers
//	login*.go                         logins, also while Nacos is down
//	proxy*.go                         what Nacos answers: checks, and what a write invalidates
//	link.go, upstream.go              a client's connection to Nacos; Nacos's addresses
//	stats.go, tally.go                counters
package nacos
