// Package torture holds tests that make random histories. They crash, starve
// and corrupt a node's disk, and compare what the node then answers with a
// model of what it must know. `make torture` runs them for a given time; see
// docs/operate/reliability.md.
//
// A test has the name of what it does: crash (a store), nodecrash (a whole
// node), engines (three nodes that must agree) and faults (a failing disk). The
// other files are their models and tools: generate and history for the store,
// said and witness for the node, disk and inject for the file system.
package torture
