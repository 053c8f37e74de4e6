// This is a module of its own, so that programs which use only the client do not
// depend on go-micro. For its users, the version of edgecache below counts, because a
// replace has no effect outside of this module. It must be a commit that is published.
module github.com/edgecache/edgecache/client/micro

go 1.26.0

replace github.com/edgecache/edgecache => ../../

// go-micro requires this code generator, but does not import it, and not every proxy has it.
exclude github.com/micro/protoc-gen-micro v1.0.0

require (
	github.com/edgecache/edgecache v0.0.0-20270105170658-26b54c783738
	github.com/micro/go-micro v1.18.0
	go.uber.org/goleak v1.3.0
)

require (
	github.com/go-log/log v0.1.0 // indirect
	github.com/golang/protobuf v1.5.4 // indirect
	github.com/google/uuid v1.6.0 // indirect
	github.com/maypok86/otter/v2 v2.4.0 // indirect
	github.com/micro/mdns v0.3.0 // indirect
	github.com/miekg/dns v1.1.73 // indirect
	golang.org/x/net v0.62.0 // indirect
	golang.org/x/sys v0.50.0 // indirect
	golang.org/x/text v0.44.0 // indirect
	google.golang.org/protobuf v1.36.12 // indirect
)
