// Package link is the connection between a leaf and its parent: one gRPC stream over
// TLS 1.3, which the leaf dials. It carries frames, and knows nothing of records.
//
// A [Conn] is one end. The frames of a [Lane] arrive in order, and none is missing: where
// one would be lost, the connection ends. The first byte of a frame says whose it is, see
// [Split]. [Pipe] connects two ends in memory.
//
// Each end sends only as much as the network delivers in little more than a round trip, and
// cuts long frames into parts. So frames wait in the lanes, where short ones can overtake, and
// not in the buffers of the network (conn_lanes.go). A sender may compress a frame with [Conn.Pack].
//
// A [Leaf] chooses a parent, and leaves one that falls silent or is not synced. A
// [Parent] takes leaves on a listener of its own, or from the port for members. Both
// ends greet each other before gRPC begins: the leaf with its token, and the parent
// with the leaf's rights and its own place, which is its cluster and its ancestors.
// Changes of the place go down the tree, so each leaf sees a ring or too great a depth.
//
// While a token is rotated, a parent sends its successor to the leaves that came with it. They
// keep it, and name all their tokens in each greeting: see parent_token.go and leaf_token.go.
//
// An address may hide several parents, so a leaf knows a parent by the last hop of its place. It
// keeps a connection until it has a better one, and its limits follow the round trip. Parents
// send some of their leaves to look for one with fewer (parent_spread.go).
//
// A leaf dials again after five seconds and a round trip of silence, or sooner while a lookup
// waits (leaf_uplink.go). Connecting takes four round trips, so above one second of round
// trip, a broken connection may outlast the default lease. A parent never waits for a slow
// leaf: it ends the connection, and the leaf catches up.
//
// The view of the fleet is a query that goes down the tree, and pages that are merged
// on their way up. While nobody asks, leaves report only when their state changes. A
// parent waits for the page of a site as long as that site answers at all. The files
// roster_*.go feed package roster, which knows the leaves that are lost or refused.
//
// The CA and the token identify the cluster, and view.go bounds what a leaf says of itself.
//
// # Files
//
//	options.go                                        the sections parent and leaves
//	conn*.go, frames.go, handler.go                   frames, their size limits, lanes and compression
//	stream.go, pipe.go                                gRPC and its windows; a connection in memory
//	greeting.go, rights.go                            the greeting, its timeout, the limit of depth; a leaf's rights
//	leaf.go, leaf_dial.go, leaf_target.go             a leaf, and how it dials, also through a proxy
//	leaf_search.go, leaf_move.go                      which parent it takes, and when it takes another
//	leaf_uplink.go, leaf_distance.go                  pings, the timeout of silence, the round trip
//	leaf_errors.go, leaf_probe.go                     explains and probes failed connections
//	parent.go, parent_session.go, parent_greeters.go  which leaves a parent takes; limits of connections
//	parent_spread.go                                  balances leaves among parents
//	leaf_token.go, parent_token.go                    rotates tokens
//	view*.go, roster_*.go                             the view of the fleet; lost and refused leaves
//	cluster_ids.go, files.go                          cluster IDs; files on disk
package link
