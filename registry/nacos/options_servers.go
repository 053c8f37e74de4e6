package nacos

// A Server is one server of a cluster, as its clients reach it.
type Server struct {
	URL  string // of its HTTP API
	GRPC string // host and port of its gRPC API
	TLS  bool
}

// Servers returns the servers that the options name, with all that their addresses
// leave out.
func (o Options) Servers() ([]Server, error) {
	o = o.withDefaults()
	servers, err := o.servers()
	out := make([]Server, len(servers))
	for i, s := range servers {
		out[i] = Server{URL: s.base, GRPC: s.rpc, TLS: s.tls}
	}
	return out, err
}
