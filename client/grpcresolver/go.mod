// The resolver is a module of its own, so that programs which use only the client
// do not depend on gRPC. For those who use the resolver, the version of edgecache
// below counts, because a replace has no effect outside of this module. It must be
// a commit that is published.
module github.com/edgecache/edgecache/client/grpcresolver

go 1.26.0

replace github.com/edgecache/edgecache => ../../

require (
	github.com/edgecache/edgecache v0.0.0-20270108125252-4eaefb6ad50f
	go.uber.org/goleak v1.3.0
	google.golang.org/grpc v1.85.0
)

require (
	github.com/cncf/xds/go v0.0.0-20260202195803-dba9d589def2 // indirect
	github.com/envoyproxy/protoc-gen-validate v1.3.3 // indirect
	github.com/maypok86/otter/v2 v2.4.0 // indirect
	golang.org/x/net v0.62.0 // indirect
	golang.org/x/sys v0.50.0 // indirect
	golang.org/x/text v0.44.0 // indirect
	google.golang.org/genproto/googleapis/rpc v0.0.0-20260928230214-8a89bd6388cc // indirect
	google.golang.org/protobuf v1.36.12 // indirect
)
