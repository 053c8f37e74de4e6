// Package e2e tests the whole node. The tests build the program, run it as
// processes on free ports of the loopback, and put registries behind it. Each
// test tells a story of what clients, operators, registries or the machine do
// to a node.
//
// To write a test, start with one of these:
//
//   - start (node_test.go) runs a single node, and the methods of node ask it.
//   - startCluster (cluster_test.go) runs several nodes that know each other.
//     For another shape, add nodes to a testkit.Cluster, and give them to launchAdded.
//   - newFleet (cluster_fleet_test.go) runs a cluster whose network can be cut,
//     and whose nodes can be killed, paused and restarted.
//   - newDrift (feed_drift_test.go) runs such a cluster in front of a real Redis
//     and a real NATS.
//   - command (command_test.go) runs a command of the program.
//
// There are these registries:
//
//   - upstream (upstream_test.go) answers JSON, and can be given any fault.
//   - ledger (disk_node_test.go) numbers its answers, which shows whether a node
//     serves one that is too old.
//   - versions (cluster_fleet_test.go) does the same with a version for each
//     service.
//   - consul (consul_test.go) is a real Consul.
package e2e
