package nacos

import (
	"context"
	"net"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/mem"

	"github.com/edgecache/edgecache/registry/nacos/rpc"
)

// handshakeBytes is twice the largest message in a handshake of TLS, because buffers grow by doubling.
const handshakeBytes = 128 << 10

// budgeted makes each connection count against the budget for stalls. Only credentials get between TLS and gRPC.
type budgeted struct {
	credentials.TransportCredentials
}

func (b budgeted) ServerHandshake(raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	cl := raw.(*client)
	account := cl.stalls.Part()
	account.WaitLong(func() int { return handshakeBytes })
	defer account.Done(0)
	plain, info, err := b.TransportCredentials.ServerHandshake(cl)
	if err != nil {
		return nil, nil, err
	}
	return cl.stalls.GRPC(cl.ctx, plain), info, nil
}

// A queuedAnswer is the answer to a request, which gRPC keeps until its client has room for it.
type queuedAnswer struct {
	*rpc.Payload
	to *client
}

// codec is [rpc.Codec], and lets a client count while it does not read a queuedAnswer.
type codec struct{}

func (codec) Name() string { return rpc.Codec{}.Name() }

func (codec) Unmarshal(data mem.BufferSlice, v any) error {
	return v.(*rpc.Payload).Unmarshal(data.Materialize())
}

func (codec) Marshal(v any) (mem.BufferSlice, error) {
	r, isAnswer := v.(queuedAnswer)
	if !isAnswer {
		return mem.BufferSlice{mem.SliceBuffer(v.(*rpc.Payload).Marshal())}, nil
	}
	data := r.Marshal()
	size := cap(data)
	if mem.IsBelowBufferPoolingThreshold(size) { // gRPC would not give it back
		return mem.BufferSlice{mem.SliceBuffer(data)}, nil
	}
	account := r.to.stalls.Part()
	account.WaitLong(func() int { return size })
	stop := context.AfterFunc(r.to.ctx, func() { account.Done(0) })
	return mem.BufferSlice{mem.NewBuffer(&data, onFree(func() {
		if stop() {
			account.Done(0)
		}
	}))}, nil
}

// onFree is the pool of one buffer. It is called when gRPC has sent or dropped that.
type onFree func()

func (f onFree) Put(*[]byte) { f() }

func (onFree) Get(length int) *[]byte { return new(make([]byte, length)) }
