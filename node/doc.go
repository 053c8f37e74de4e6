// Package node connects the other packages to a running edgecache. The cache, the store, gossip, the servers and
// the plugins do not import each other. Each names what it needs in its options, and wire.go shows what it gets.
//
// A [Node] is alone, a member of a cluster, or a leaf. All three have the same cache and servers. A member also has
// gossip, and a leaf has a link to its parent. A part that is not configured, such as the disk or DNS, is nil.
//
// # The life of a node
//
//  1. Package config reads and validates the file, the environment and the flags.
//  2. [New] makes the parts from the bottom up: the disk and the plugins, then the adapters and the cache, then the
//     servers. Only the disk and the plugins run so far.
//  3. [Node.Open] starts the cache, joins the cluster or dials the parent, and starts the feeds. The ports for clients open last.
//  4. [Serve] runs all that as a process, and reloads the configuration on SIGHUP.
//  5. At the end, the node reports for http.drain that it is not ready, and lets the requests under way finish.
//     [Node.Close] then closes the parts in reverse order.
//
// A lookup does not pass through this package. It goes from a server straight to the cache.
//
// # A change
//
// A reload, and each step of a plugin's rollout, is a change, and [Node.apply] is the only way by which one takes effect.
// It first prepares all that can fail: it compiles the plugins, tries their new versions, and opens the adapters and
// feeds. Only then do the servers and the cache take the new configuration. A leaf also learns its registries
// from its parent: inherited.go has what the parent exports, and inherited_leaf.go applies it.
//
// # Calls between members
//
// Gossip carries calls that it does not understand, and the first byte of each says whose it is. [Node.answerMember] hands
// a call to the fleet, a freeze, the rotation of a token, a certificate's challenge, a restart, a plugin's log or a rollout.
//
// # What must stay true
//
//   - A configuration takes effect as a whole or not at all, but for the access that it takes away.
//   - A part notes its Close as soon as it is made, so a start that fails closes all that it has begun.
//   - [Node.ready] joins the faults of all parts into one list. The status, /readyz, the log and the metrics render that list.
//
// # Files and subpackages
//
//   - node.go makes, opens and closes the parts. serve.go has the process, and reload.go and change.go a change.
//     reload_cluster.go and reload_trial.go have the node's part in a reload of all members.
//   - adapters.go opens the adapter of each type of registry and feed. A new type needs a case there.
//     registries.go hands the adapters to the cache.
//   - cluster*.go connect gossip. leaf.go, parent.go and lease.go connect package fleet.
//   - mirrors*.go open, change and close the ports of mirrors, and handlers*.go follow the handlers that run on them.
//   - needs*.go say which handlers and filters a leaf must have.
//   - status*.go have the status and the faults, and metrics*.go all metrics.
//   - check.go makes a node that never opens, for the commands check and doctor.
//   - Package acme gets the certificates of domains, and package tokens rotates tokens on all members.
//   - Package trial compares the versions of plugins, for a deploy, a reload and a restart, and trial.go connects it.
//   - Package history keeps the former records of services, and package freeze makes all nodes serve those.
package node
