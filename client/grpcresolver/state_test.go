package grpcresolver_test

import (
	"testing"

	"google.golang.org/grpc/experimental/balancer/weight"

	"github.com/edgecache/edgecache/client/grpcresolver"
)

func TestEndpointsHaveWhatBalancersChooseBy(t *testing.T) {
	t.Parallel()
	n := startFake(t, web(0,
		`{"id":"spare","address":"10.0.0.9","port":1,"priority":2}`,
		`{"id":"v6","address":"2001:db8::1","port":2,"priority":1,"weight":2.5,"zone":"eu-1","version":"1.4","tags":["v1"],"metadata":{"a":"b"}}`,
		`{"id":"same","address":"10.0.0.9","port":1,"priority":3}`,
		`{"id":"off","address":"10.0.0.8","port":1,"weight":0}`,
		`{"id":"url","url":"https://api.example.com/x","priority":3}`,
		`{"id":"socket","address":"/run/web.sock","protocol":"unix","priority":4}`))
	l, r := resolve(t, at(n), "edgecache:///web")
	defer r.Close()
	l.sees(t, "[2001:db8::1]:2 10.0.0.9:1 api.example.com:443 unix:/run/web.sock", "")
	for i, want := range []struct {
		id     string
		weight uint32
	}{{"v6", 250}, {"spare", 100}, {"url", 100}, {"socket", 100}} {
		e, a := l.state.Endpoints[i], l.state.Addresses[i]
		in, ok := grpcresolver.FromEndpoint(e)
		if !ok || in.ID != want.id || weight.FromEndpoint(e).Weight != want.weight {
			t.Errorf("endpoint %d is %+v of weight %d, want %+v", i, in, weight.FromEndpoint(e).Weight, want)
		}
		if same, ok := grpcresolver.FromAddress(a); !ok || same.ID != want.id {
			t.Errorf("address %d is %+v, want %s", i, same, want.id)
		}
	}
	in, _ := grpcresolver.FromEndpoint(l.state.Endpoints[0])
	if in.Zone != "eu-1" || in.Version != "1.4" || in.Tags[0] != "v1" || in.Metadata["a"] != "b" {
		t.Errorf("the instance is %+v", in)
	}
}

func TestADualStackInstanceIsOneEndpointWithBothAddresses(t *testing.T) {
	t.Parallel()
	n := startFake(t, web(0, `{"id":"a","address":"10.0.0.1","port":80,"endpoints":[{"name":"http","port":80},{"name":"grpc","port":90},`+
		`{"name":"http_ipv6","address":"fd00::1","port":80},{"name":"grpc_ipv6","address":"fd00::1","port":90}]}`))
	l, r := resolve(t, at(n), "edgecache:///web")
	defer r.Close()
	l.sees(t, "10.0.0.1:90", "")
	if got := l.state.Endpoints[0].Addresses; len(got) != 2 || got[1].Addr != "[fd00::1]:90" {
		t.Errorf("the endpoint has %v, want [fd00::1]:90 as its second address", got)
	}
}

func TestAnEndpointForGRPCIsPreferredUnlessTheTargetNamesAPort(t *testing.T) {
	t.Parallel()
	n := startFake(t, web(0,
		`{"id":"a","address":"10.0.0.1","port":80,"endpoints":[{"name":"http","port":80},{"name":"rpc","protocol":"grpc","port":90}]}`,
		`{"id":"b","address":"10.0.0.2","port":80,"priority":1,"endpoints":[{"port":80},{"name":"grpc","address":"10.0.1.2","port":90}]}`,
		`{"id":"c","address":"10.0.0.3","port":80,"priority":2}`))
	for target, want := range map[string]string{
		"edgecache:///web":           "10.0.0.1:90 10.0.1.2:90 10.0.0.3:80",
		"edgecache:///web?port=http": "10.0.0.1:80 10.0.0.2:80 10.0.0.3:80",
	} {
		l, r := resolve(t, at(n), target)
		l.sees(t, want, "")
		r.Close()
	}
}

func TestTheUsualMarksOfAPortForGRPC(t *testing.T) {
	t.Parallel()
	for marks, want := range map[string]string{
		`"endpoints":[{"name":"grpc-web","port":81},{"name":"grpc-web-ui","port":82},{"name":"gRPC-API","port":90}]`: "90",
		`"endpoints":[{"name":"grpc-admin","port":81},{"name":"grpc","port":90}]`:                                    "90",
		`"endpoints":[{"name":"api","protocol":"kubernetes.io/h2c","port":90}]`:                                      "90",
		`"endpoints":[{"name":"grpc-web","port":81}]`:                                                                "80",
		`"metadata":{"gRPC_port":"90"}`:                                                                              "90",
		`"metadata":{"gRPC.port":"90"}`:                                                                              "90",
		`"metadata":{"gRPC_port":"-1"}`:                                                                              "80",
		`"tags":["v1","gRPC_port=90"]`:                                                                               "90",
	} {
		n := startFake(t, web(0, `{"id":"a","address":"10.0.0.1","port":80,`+marks+`}`))
		l, r := resolve(t, at(n), "edgecache:///web")
		l.sees(t, "10.0.0.1:"+want, "")
		r.Close()
	}
}
