package grpcresolver_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health"
	"google.golang.org/grpc/health/grpc_health_v1"

	"github.com/edgecache/edgecache/internal/testkit"
)

// A server is an instance of the service, which counts its calls.
type server struct {
	address string
	calls   atomic.Int64
}

func startServer(t *testing.T) *server {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := &server{address: l.Addr().String()}
	g := grpc.NewServer(grpc.UnaryInterceptor(func(ctx context.Context, req any, _ *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
		s.calls.Add(1)
		return handler(ctx, req)
	}))
	grpc_health_v1.RegisterHealthServer(g, health.NewServer())
	var done sync.WaitGroup
	done.Go(func() {
		if err := g.Serve(l); err != nil && !errors.Is(err, grpc.ErrServerStopped) {
			t.Error(err)
		}
	})
	t.Cleanup(func() { g.Stop(); done.Wait() })
	return s
}

// dial returns a connection that balances with the given policy.
func dial(t *testing.T, target, policy string, options ...grpc.DialOption) *grpc.ClientConn {
	t.Helper()
	options = append(options, grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultServiceConfig(fmt.Sprintf(`{"loadBalancingConfig": [{%q: {}}]}`, policy)))
	cc, err := grpc.NewClient(target, options...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cc.Close() })
	return cc
}

// call makes one call, which fails at once if there is no instance.
func call(ctx context.Context, cc *grpc.ClientConn) error {
	_, err := grpc_health_v1.NewHealthClient(cc).Check(ctx, &grpc_health_v1.HealthCheckRequest{})
	return err
}

// callOn makes calls without a pause until the test ends. Each must succeed.
func callOn(t *testing.T, cc *grpc.ClientConn) {
	t.Helper()
	var ended atomic.Bool
	var callers sync.WaitGroup
	for range 4 {
		callers.Go(func() {
			for !ended.Load() {
				// The test's own context ends before the callers do.
				if err := call(context.Background(), cc); err != nil {
					t.Errorf("a call failed: %v", err)
					return
				}
			}
		})
	}
	t.Cleanup(func() { ended.Store(true); callers.Wait() })
}

// reaches waits until all of the servers have got further calls.
func reaches(t *testing.T, what string, servers ...*server) {
	t.Helper()
	for _, s := range servers {
		before := s.calls.Load()
		testkit.Eventually(t, what, func() error {
			if s.calls.Load() == before {
				return fmt.Errorf("no call reaches %s", s.address)
			}
			return nil
		})
	}
}

type errCalled int64

func (n errCalled) Error() string { return fmt.Sprintf("%d calls", int64(n)) }
