package grpcresolver_test

import (
	"context"
	"fmt"
	"net"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/balancer"
	"google.golang.org/grpc/balancer/base"
	_ "google.golang.org/grpc/balancer/weightedroundrobin"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/edgecache/edgecache/client/grpcresolver"
	"github.com/edgecache/edgecache/internal/testkit"
)

// instanceOf is a server as a node describes it.
func instanceOf(s *server, more string) string {
	host, port, _ := net.SplitHostPort(s.address)
	return fmt.Sprintf(`{"id":%q,"address":%q,"port":%s%s}`, s.address, host, port, more)
}

func TestBalancersFollowTheInstances(t *testing.T) {
	t.Parallel()
	for _, policy := range []string{"pick_first", "round_robin", "weighted_round_robin"} {
		t.Run(policy, func(t *testing.T) {
			t.Parallel()
			a, b := startServer(t), startServer(t)
			n := startFake(t, web(0, instanceOf(a, "")))
			cc := dial(t, "edgecache:///web", policy, grpc.WithResolvers(at(n)))
			callOn(t, cc)
			reaches(t, "the first instance", a)
			n.answers(web(0, instanceOf(b, "")))
			reaches(t, "the instance in its place", b)
			getsNothing(t, a, b)
		})
	}
}

func TestCallersLearnWhyThereIsNoInstance(t *testing.T) {
	t.Parallel()
	a := startServer(t)
	n := startFake(t, problem(502, "registry-failed", "consul is down"))
	cc := dial(t, "edgecache:///web", "pick_first", grpc.WithResolvers(at(n)))
	fails := func(why string) {
		t.Helper()
		testkit.Eventually(t, why, func() error {
			if err := call(t.Context(), cc); status.Code(err) != codes.Unavailable || !strings.Contains(err.Error(), why) {
				return fmt.Errorf("got %w", err)
			}
			return nil
		})
	}
	fails("no node can say where web is: " + n.URL + ": consul is down")
	n.answers(problem(404, "not-found", "no registry has web"))
	fails("no registry has web")
	n.answers(web(0, instanceOf(a, "")))
	testkit.Eventually(t, "the service appears", func() error { return call(t.Context(), cc) })
	n.answers(web(0))
	fails("web has no instances that are healthy")

	// The other policies say so as well, unless they had an instance before.
	missing := startFake(t, problem(404, "not-found", "no registry has wbe"))
	for _, policy := range []string{"round_robin", "weighted_round_robin"} {
		cc := dial(t, "edgecache:///wbe", policy, grpc.WithResolvers(at(missing)))
		if err := call(t.Context(), cc); err == nil || !strings.Contains(err.Error(), "no registry has wbe") {
			t.Errorf("a missing service, with %s: %v", policy, err)
		}
	}

	wrong := dial(t, "edgecache:///web?tags=v2", "pick_first")
	if err := call(t.Context(), wrong); err == nil || !strings.Contains(err.Error(), `parameter "tags" is unknown`) {
		t.Errorf("a wrong target: %v", err)
	}
}

// zonePicker is a balancer that a program may have, which keeps to one zone.
type zonePicker struct{ zone string }

func (z zonePicker) Build(info base.PickerBuildInfo) balancer.Picker {
	for sc, in := range info.ReadySCs {
		if i, ok := grpcresolver.FromAddress(in.Address); ok && i.Zone == z.zone {
			return picked{sc}
		}
	}
	return base.NewErrPicker(balancer.ErrNoSubConnAvailable)
}

type picked struct{ sc balancer.SubConn }

func (p picked) Pick(balancer.PickInfo) (balancer.PickResult, error) {
	return balancer.PickResult{SubConn: p.sc}, nil
}

// gRPC reads its balancers without a lock.
func init() {
	balancer.Register(base.NewBalancerBuilder("zone_of_a_test", zonePicker{"eu-1"}, base.Config{}))
}

func TestABalancerOfTheProgramSeesTheZone(t *testing.T) {
	t.Parallel()
	near, far := startServer(t), startServer(t)
	n := startFake(t, web(0, instanceOf(far, `,"zone":"us-1"`), instanceOf(near, `,"zone":"eu-1"`)))
	cc := dial(t, "edgecache:///web", "zone_of_a_test", grpc.WithResolvers(at(n)))
	for range 10 {
		if err := call(context.Background(), cc); err != nil {
			t.Fatal(err)
		}
	}
	if near.calls.Load() != 10 || far.calls.Load() != 0 {
		t.Errorf("%d calls in the zone, %d outside", near.calls.Load(), far.calls.Load())
	}
}
