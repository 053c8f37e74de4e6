package nacostest

import (
	"context"
	"encoding/json"
	"strconv"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/peer"

	"github.com/edgecache/edgecache/registry/nacos/rpc"
)

// A conn is what the server knows of a client's connection.
type conn struct {
	stream     grpc.ServerStream
	subscribed map[Service]bool
	hearsNames bool
	registered []Service
}

var requests = grpc.ServiceDesc{ServiceName: "Request", HandlerType: (*any)(nil), Methods: []grpc.MethodDesc{{
	MethodName: "request",
	Handler: func(server any, ctx context.Context, decode func(any) error, _ grpc.UnaryServerInterceptor) (any, error) {
		var p rpc.Payload
		if err := decode(&p); err != nil {
			return nil, err
		}
		return server.(*Server).answer(ctx, &p)
	},
}}}

var streams = grpc.ServiceDesc{ServiceName: "BiRequestStream", HandlerType: (*any)(nil), Streams: []grpc.StreamDesc{{
	StreamName: "requestBiStream", ClientStreams: true, ServerStreams: true,
	Handler: func(server any, stream grpc.ServerStream) error { return server.(*Server).follow(stream) },
}}}

func clientOf(ctx context.Context) string {
	p, _ := peer.FromContext(ctx)
	return p.Addr.String()
}

// follow registers a connection, and reads the client's confirmations.
func (s *Server) follow(stream grpc.ServerStream) error {
	client := clientOf(stream.Context())
	defer func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		cn := s.conns[client]
		delete(s.conns, client)
		s.releaseLocked(cn)
	}()
	for {
		var p rpc.Payload
		if err := stream.RecvMsg(&p); err != nil {
			return nil
		}
		s.hear(&p)
		if p.Kind == "ConnectionSetupRequest" {
			s.mu.Lock()
			s.conns[client] = &conn{stream: stream, subscribed: map[Service]bool{}}
			s.mu.Unlock()
		}
	}
}

// A request has the fields of all requests.
type request struct {
	GroupName, ServiceName string
	Subscribe              bool
	PageNo, PageSize       int
	Instance               Host
}

func (s *Server) answer(ctx context.Context, p *rpc.Payload) (*rpc.Payload, error) {
	s.hear(p)
	var r request
	if err := json.Unmarshal(p.Body, &r); err != nil {
		return nil, err
	}
	body, err := json.Marshal(s.handle(clientOf(ctx), p, &r))
	if err != nil {
		return nil, err
	}
	body, ok := s.wrong(body, ctx.Done())
	if !ok {
		return nil, ctx.Err()
	}
	return &rpc.Payload{Kind: strings.TrimSuffix(p.Kind, "Request") + "Response", Body: body}, nil
}

func refuse(code int, why string) map[string]any {
	return map[string]any{"resultCode": 500, "errorCode": code, "message": why}
}

func (s *Server) handle(client string, p *rpc.Payload, r *request) map[string]any {
	s.mu.Lock()
	defer s.mu.Unlock()
	ok := map[string]any{"resultCode": 200}
	if p.Kind == "ServerCheckRequest" {
		return ok
	}
	cn := s.conns[client]
	if cn == nil {
		return refuse(301, "Connection is unregistered.")
	}
	if p.Kind == "HealthCheckRequest" {
		return ok
	}
	if p.Kind == "InstanceRequest" {
		return s.registerLocked(cn, p, r)
	}
	if !s.mayReadLocked(p.Headers["accessToken"], r.ServiceName) {
		return refuse(403, "Code: 401, Message: token invalid!.")
	}
	name := Service{r.GroupName, r.ServiceName}
	switch p.Kind {
	case "ServiceQueryRequest":
		ok["serviceInfo"] = s.infoLocked(name)
	case "SubscribeServiceRequest":
		cn.subscribed[name] = r.Subscribe
		ok["serviceInfo"] = s.infoLocked(name)
	case "ServiceListRequest":
		names := []string{}
		all := s.namesLocked(r.GroupName)
		for _, name := range page(all, r.PageNo, r.PageSize) {
			names = append(names, name.Name)
		}
		ok["count"], ok["serviceNames"] = len(all), names
	case "NamingFuzzyWatchRequest":
		if s.options.Major < 3 {
			return refuse(302, "RequestHandler Not Found")
		}
		cn.hearsNames = true
	case "BatchInstanceRequest", "AgentEndpointRequest", "McpServerEndpointRequest", "ReleaseAgentCardRequest": // accepted, and without effect
	default:
		return refuse(302, "RequestHandler Not Found")
	}
	return ok
}

func page[T any](all []T, number, size int) []T {
	from := min(max(0, (number-1)*size), len(all))
	return all[from:min(from+size, len(all))]
}

func (s *Server) infoLocked(name Service) map[string]any {
	s.clock++
	hosts := s.services[name]
	if hosts == nil {
		hosts = []Host{}
	}
	return map[string]any{"name": name.Name, "groupName": name.Group, "hosts": hosts, "lastRefTime": s.clock}
}

// pushLocked tells all clients that follow a service of its state, and others
// that a name has come or gone.
func (s *Server) pushLocked(name Service, names bool) {
	for _, cn := range s.conns {
		if cn.subscribed[name] {
			s.sendLocked(cn, "NotifySubscriberRequest", map[string]any{"serviceInfo": s.infoLocked(name)})
		}
		if names && cn.hearsNames {
			s.sendLocked(cn, "NamingFuzzyWatchChangeNotifyRequest", map[string]any{"serviceKey": "public@@" + name.Group + "@@" + name.Name})
		}
	}
}

func (s *Server) sendLocked(cn *conn, kind string, body map[string]any) {
	s.clock++
	body["requestId"] = strconv.FormatInt(s.clock, 10)
	data, err := json.Marshal(body)
	if err != nil {
		panic(err) // only texts and numbers
	}
	_ = cn.stream.SendMsg(&rpc.Payload{Kind: kind, Body: data}) // the connection may be gone, and then has no client that waits
}

// Push sends a request to all clients, which may be of any kind.
func (s *Server) Push(kind string, body map[string]any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, cn := range s.conns {
		s.sendLocked(cn, kind, body)
	}
}

// Subscriptions returns how many services the clients follow.
func (s *Server) Subscriptions() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	n := 0
	for _, cn := range s.conns {
		for _, on := range cn.subscribed {
			if on {
				n++
			}
		}
	}
	return n
}

// Connections returns how many clients are connected over gRPC.
func (s *Server) Connections() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.conns)
}
