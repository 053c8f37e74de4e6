package link

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/status"

	"github.com/edgecache/edgecache/internal/netio/framecodec"
)

const (
	serviceName = "edgecache.Leaf"
	streamName  = "Stream"

	overhead = packBytes + packFrames*binary.MaxVarintLen32
)

// These are gRPC's windows. A static one turns off the pings with which gRPC would find a size.
const (
	window     = 256 << 10 // for the frames from a leaf
	wideWindow = 16 << 20  // for those from a parent, which its pace holds back
)

// A socket counts its reads and writes. Whole frames would not do as signs of life,
// because a long one takes its time on a slow network.
type socket struct {
	net.Conn
	reads, writes atomic.Uint64
	heard         atomic.Int64 // the time of the last read, since the epoch
}

// epoch keeps the times of sockets on the monotonic clock.
var epoch = time.Now()

func (s *socket) lastRead() time.Time { return epoch.Add(time.Duration(s.heard.Load())) }

func (s *socket) Read(b []byte) (int, error) {
	n, err := s.Conn.Read(b)
	if n > 0 {
		s.reads.Add(1)
		s.heard.Store(int64(time.Since(epoch)))
	}
	return n, err
}

func (s *socket) Write(b []byte) (int, error) {
	s.writes.Add(1)
	return s.Conn.Write(b)
}

// A quiet counts the ticks for which a counter has not moved. Unlike a clock, it does
// not blame the other end for a pause of this process.
type quiet struct {
	last  uint64
	ticks int
}

func (q *quiet) tick(counter *atomic.Uint64) int {
	if now := counter.Load(); now != q.last {
		*q = quiet{last: now}
	} else {
		q.ticks++
	}
	return q.ticks
}

// A stream is the wire of a real connection.
type stream struct {
	grpc interface {
		SendMsg(m any) error
		RecvMsg(m any) error
	}
	socket *socket
}

func (s *stream) send(frames [][]byte) error { return s.grpc.SendMsg(&frames) }

func (s *stream) receive() (frames [][]byte, err error) {
	if err := s.grpc.RecvMsg(&frames); err != nil {
		return nil, fmt.Errorf("the connection broke: %s", plain(status.Convert(err).Message(), maxReason))
	}
	return frames, nil
}

func (s *stream) kill() { s.socket.Close() }

// greeted lets gRPC use connections whose handshake is over.
type greeted struct{}

// An admission gives a new stream its session.
type admission struct {
	credentials.CommonAuthInfo
	session *session // nil on a leaf
}

func (admission) AuthType() string { return Protocol }

func admitted(s *session) admission {
	return admission{credentials.CommonAuthInfo{SecurityLevel: credentials.PrivacyAndIntegrity}, s}
}

func (greeted) ServerHandshake(c net.Conn) (net.Conn, credentials.AuthInfo, error) {
	return c, admitted(c.(sessionConn).session), nil
}

func (greeted) ClientHandshake(_ context.Context, _ string, c net.Conn) (net.Conn, credentials.AuthInfo, error) {
	return c, admitted(nil), nil
}

func (greeted) Info() credentials.ProtocolInfo {
	return credentials.ProtocolInfo{SecurityProtocol: "tls"}
}

func (g greeted) Clone() credentials.TransportCredentials { return g }

func (greeted) OverrideServerName(string) error { return nil }

// newServer returns a server that calls serve for each stream. It has no buffer for
// reading, since TLS has one, and shares those for writing.
func newServer(serve func(grpc.ServerStream) error) *grpc.Server {
	server := grpc.NewServer(
		grpc.Creds(greeted{}), grpc.ForceServerCodecV2(framecodec.Codec{MaxFrames: packFrames}),
		grpc.MaxRecvMsgSize(MaxFrameUp+overhead), grpc.MaxConcurrentStreams(1), grpc.MaxHeaderListSize(4<<10),
		grpc.StaticStreamWindowSize(window), grpc.StaticConnWindowSize(window),
		grpc.ReadBufferSize(0), grpc.WaitForHandlers(true),
	)
	server.RegisterService(&grpc.ServiceDesc{ServiceName: serviceName, HandlerType: (*any)(nil), Streams: []grpc.StreamDesc{{
		StreamName: streamName, ServerStreams: true, ClientStreams: true,
		Handler: func(_ any, s grpc.ServerStream) error { return serve(s) },
	}}}, nil)
	return server
}

// openStream opens the stream of a leaf on a connection. The caller closes the client.
func openStream(conn net.Conn) (*grpc.ClientConn, grpc.ClientStream, error) {
	var used atomic.Bool
	client, err := grpc.NewClient("passthrough:///parent",
		grpc.WithTransportCredentials(greeted{}),
		grpc.WithContextDialer(func(context.Context, string) (net.Conn, error) {
			if used.Swap(true) {
				return nil, io.EOF
			}
			return conn, nil
		}),
		grpc.WithDefaultCallOptions(grpc.ForceCodecV2(framecodec.Codec{MaxFrames: packFrames}), grpc.MaxCallRecvMsgSize(MaxFrame+overhead)),
		grpc.WithStaticStreamWindowSize(wideWindow), grpc.WithStaticConnWindowSize(wideWindow), grpc.WithReadBufferSize(0),
		grpc.WithIdleTimeout(0), grpc.WithDisableRetry(), grpc.WithDisableServiceConfig(),
	)
	if err != nil {
		return nil, nil, err
	}
	s, err := client.NewStream(context.Background(), &grpc.StreamDesc{ServerStreams: true, ClientStreams: true}, "/"+serviceName+"/"+streamName)
	if err != nil {
		return nil, nil, errors.Join(err, client.Close())
	}
	return client, s, nil
}

// A handover is the listener from which gRPC takes connections.
type handover struct {
	conns chan net.Conn
	ctx   context.Context
}

type sessionConn struct {
	net.Conn
	session *session
}

func (h handover) Accept() (net.Conn, error) {
	select {
	case c := <-h.conns:
		return c, nil
	case <-h.ctx.Done():
		return nil, net.ErrClosed
	}
}

func (handover) Close() error { return nil }

func (handover) Addr() net.Addr { return &net.TCPAddr{} }
