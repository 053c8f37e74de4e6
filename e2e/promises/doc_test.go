// Package promises holds every type of registry, every protocol and every shape of
// cluster to the same promises. `make promises` runs it. Without the flag -promises,
// only the tests of the checker, of the plan and of the tables run.
//
// A case starts a registry and real nodes, and knows the nodes only by their ports.
// It writes numbered versions into the registry while faults come and go, and reads
// them from each node in every protocol. All of that goes into a history, which the
// checker judges.
//
// Each dimension is a table:
//
//   - drivers (driver_test.go) write to a type of registry, and say what its page
//     in the manual promises.
//   - protocols (protocol_test.go) read from a node.
//   - overviews (overview_test.go) show all names of a node at once.
//   - shapes (shape_test.go) configure the nodes.
//   - faults (fault_test.go) tell what happens, and what must be true meanwhile.
//
// plan_test.go combines them, and check_test.go has the demands. rights_test.go
// changes tokens and filters under open requests. steady_test.go compares a node's
// answers before and after a reload or a restart. leaves_test.go has the shape with
// leaves and its faults. budget_test.go is a case of its own, about the memory of a
// node and the cost of filters.
//
// Twin runs (twin_test.go) need no history. They send generated operations to a source
// directly and through nodes, and twin_promise_test.go compares the two answers. guard_test.go
// uses their nodes for guards, bindings and the keys that scripts choose, replicas_test.go for
// purges that race with the copies between members, streams_test.go for HTTP/2 and the relay, and
// freeze_test.go for freezes on full disks and through restarts.
package promises
