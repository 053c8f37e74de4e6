// Package node connects the other packages to a running edgecache. It is the only
// place where they meet. Package config reads and validates what it is given.
//
//   - node.go makes, opens and closes the parts, and wire.go says what each gets
//     from the others. serve.go runs a node as a process, and reload.go changes the
//     configuration of a running node.
//   - adapters.go opens the adapter of each type of registry and feed. A new type
//     needs a case there. registries.go hands the adapters to the cache.
//   - inherited.go has the configuration that a parent exports to its leaves, and
//     inherited_leaf.go applies it on a leaf.
//   - mirrors.go opens, changes and closes the ports of the registries of type http.
//     mirrors_key.go has the key for the HMACs of their clients' credentials, and
//     mirrors_leaf.go what a leaf learns of a mirror.
//   - datacenters.go learns the names of datacenters from Consul.
//   - metrics.go and the files named after it have all metrics.
//   - check.go makes a node that never opens, for the commands check and doctor.
package node
