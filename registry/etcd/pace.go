package etcd

import (
	"context"

	"google.golang.org/grpc"

	"github.com/edgecache/edgecache/internal/netio/outbound"
)

// paceCall puts each request under the registry's rate limiter and counter, also those that etcd's client repeats.
func paceCall(ctx context.Context, method string, req, reply any, cc *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
	outbound.Pace(ctx)
	return invoke(ctx, method, req, reply, cc, opts...)
}

// paceStream counts a stream as one request.
func paceStream(ctx context.Context, desc *grpc.StreamDesc, cc *grpc.ClientConn, method string, open grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
	outbound.Pace(ctx)
	return open(ctx, desc, cc, method, opts...)
}
