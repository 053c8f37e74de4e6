// Package node connects the other packages to a running edgecache. It is the only
// place where they meet.
//
//   - config.go and settings.go read the configuration from a file, the
//     environment and the command line. The Options of each package are a section
//     of it.
//   - node.go makes, opens and closes the parts, and wire.go says what each gets
//     from the others. serve.go runs a node as a process, and reload.go changes the
//     configuration of a running node.
//   - registry_types.go has the types of registries, and feed_config.go those of
//     feeds. A new type needs a line there.
//   - mirrors.go opens, changes and closes the ports of the registries of type http.
//   - metrics.go and the files named after it have all metrics.
//   - check.go makes a node that never opens, for the commands check and doctor.
package node
