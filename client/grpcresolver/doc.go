// Package grpcresolver lets gRPC clients find services through edgecache.
// Importing it is enough for targets like these:
//
//	edgecache:///web                                     the node at 127.0.0.1:7400
//	edgecache://10.0.0.1:7400,10.0.0.2:7400/web          the first of these nodes that works
//	edgecache:///web?tag=v2&zone=eu-1&port=grpc          some of the instances
//
// Without the parameter port, the resolver takes the endpoint of an instance whose
// protocol is grpc, or whose name is grpc or like grpc-api. Without one, it takes the port
// in the metadata gRPC_port, or else the main endpoint.
//
// For nodes that want a token or TLS, give [New] a client, and pass the result to
// [google.golang.org/grpc.WithResolvers].
//
// The resolver waits for changes, and reports them to gRPC within milliseconds.
// While no node can be reached, the last addresses stay in use. A service has no
// addresses only if a node says so.
//
// Instances are in the order of their priority, and otherwise in an order that
// differs between processes. So clients with the policy pick_first, which is gRPC's
// default, spread over the instances. The policy edgecache_weighted, which this package
// registers, spreads calls by the weights and priorities of the instances. An instance
// of weight 0 is left out.
package grpcresolver
